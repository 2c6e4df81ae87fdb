/** A service that answers for as long as a test wants it to. */
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";

const NEW_YORK = { latitude: 40.7, longitude: -74 };
/** So long that only a closed agent socket can trigger a check during a test. */
const CHECKED_EVERY_MS = 600_000;

const running = new Set<Service>();

export class Service {
  readonly #server: Server;
  isHealthy = true;
  checks = 0;
  served = 0;
  /** Runs before a check is answered. */
  onCheck = (): void => undefined;
  #inFlight = 0;

  private constructor(server: Server) {
    this.#server = server;
    running.add(this);
  }

  /** `/slow` takes `slowMs`; `/health` says what is in flight. */
  static async start(slowMs = 0): Promise<Service> {
    const server = createServer((request, answer) => {
      if (request.url === "/health") {
        service.checks += 1;
        service.onCheck();
        answer.statusCode = service.isHealthy ? 200 : 503;
        answer.end(JSON.stringify({ in_flight: service.#inFlight }));
        return;
      }
      service.#inFlight += 1;
      answer.once("close", () => {
        service.#inFlight -= 1;
      });
      service.served += 1;
      setTimeout(() => answer.end("ok"), slowMs);
    });
    const service = new Service(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return service;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  registration(id: string, more: object = {}) {
    return {
      cluster: {
        cluster_id: id,
        coordinates: NEW_YORK,
        endpoints: [{ url: this.url }],
        services: [{ name: id }],
        health_check: { url: `${this.url}/health`, interval_ms: CHECKED_EVERY_MS, timeout_ms: 1_000 },
        ...more,
      },
    };
  }

  crash(): void {
    running.delete(this);
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

export function crashAll(): void {
  for (const service of running) service.crash();
}
