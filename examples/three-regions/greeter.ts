/** A toy service that reports its city and its number of requests in flight. */
import { createServer } from "node:http";

const { CITY = "nowhere", PORT = "3000" } = process.env;
let inFlight = 0;

createServer((request, response) => {
  if (request.url === "/health") {
    response.end(JSON.stringify({ in_flight: inFlight }));
    return;
  }
  inFlight += 1;
  response.once("close", () => {
    inFlight -= 1;
  });
  setTimeout(() => response.end(`Hello from ${CITY}`), 10);
}).listen(Number(PORT), "127.0.0.1");
