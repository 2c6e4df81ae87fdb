/** The server of a single-page application. Sessions live in its memory, so another copy does not know a visitor. */
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";

const [copy = "", port = ""] = process.argv.slice(2);
const PAGE = readFileSync(`${import.meta.dirname}/notes.html`, "utf8").replace("COPY", copy);
const users = new Map<string, string>();

function userOf(request: IncomingMessage): string | undefined {
  return users.get(/\b__Host-session=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? "");
}

createServer(async (request, response) => {
  const send = (status: number, body: unknown): void => {
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  };
  const { method, url = "", headers } = request;
  if (!url.startsWith("/api/")) return void response.writeHead(200, { "content-type": "text/html" }).end(PAGE);
  // The usual defence against cross-site requests. It fails behind a proxy that changes `Host`.
  if (method === "POST" && headers.origin !== `http://${headers.host}`) return send(403, { error: "other origin" });
  if (url === "/api/login") {
    const session = randomUUID();
    users.set(session, ((await json(request)) as { user: string }).user);
    response.setHeader("set-cookie", `__Host-session=${session}; Path=/; Secure; HttpOnly; SameSite=Strict`);
    return send(200, {});
  }
  const user = userOf(request);
  if (user === undefined) return send(401, { error: "not signed in" });
  send(200, { user });
}).listen(Number(port), "127.0.0.1");
