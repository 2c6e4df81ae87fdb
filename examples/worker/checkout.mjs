// A service that knows nothing of MPREG. It answers with the request that it got.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

createServer(async (request, response) => {
  response.end(`checkout got ${request.method} ${request.url} ${await text(request)}\n`);
}).listen(Number(process.argv[2] ?? 3000), "127.0.0.1");
