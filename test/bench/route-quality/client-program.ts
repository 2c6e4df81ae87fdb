/**
 * A user's program with the TypeScript client. For each request for `/proxy/SERVICE/PATH`, it asks for a route and calls
 * the chosen cluster.
 * Usage: client-program.ts CLIENT-MODULE PORT OPTIONS-AS-JSON
 */
import { createServer } from "node:http";
import { pathToFileURL } from "node:url";
import type * as Client from "../../../client/index.ts";

const [module = "", port, options = ""] = process.argv.slice(2);
const { connect } = (await import(pathToFileURL(module).href)) as typeof Client;
const mpreg = connect({ ...JSON.parse(options), token: process.env.MPREG_TOKEN });

async function call(service: string, path: string): Promise<Response> {
  const { chosen } = await mpreg.route({ service });
  return fetch(new URL(path, chosen.url));
}

createServer(async ({ url = "" }, response) => {
  const [, service, path] = /^\/proxy\/([^/]+)(.*)/.exec(url) ?? [];
  try {
    const answer = service && path ? await call(service, path) : new Response(null, { status: 404 });
    const text = await answer.text();
    response.writeHead(answer.status).end(text);
  } catch (error) {
    response.writeHead(502).end(String(error));
  }
}).listen(Number(port), "127.0.0.1");
