/** Serves the agent's own health status for container health checks. */
import { createServer } from "node:http";
import { listen } from "../local/listen.ts";

/** Listens on loopback until the process ends. */
export async function serveHealth(port: number, isConnected: () => boolean): Promise<void> {
  const server = createServer((_request, response) => {
    const connected = isConnected();
    response.writeHead(connected ? 200 : 503, { "content-type": "application/json", connection: "close" });
    response.end(JSON.stringify({ connected }));
  });
  await listen(server.unref(), port);
}
