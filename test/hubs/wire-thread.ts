/** A TCP proxy in a worker thread. It posts its address first, then acknowledges each command. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { parentPort } from "node:worker_threads";

export type Order =
  | { readonly kind: "connect"; readonly host: string; readonly port: number }
  | { readonly kind: "cut" | "heal" }
  /** The direction, from the region or to it, that is lost on all connections that are open now. */
  | { readonly kind: "lose"; readonly what: "incoming" | "outgoing" };

const sockets = new Set<Socket>();
/** Sockets whose data is forwarded, by direction. */
const incoming = new Set<Socket>();
const outgoing = new Set<Socket>();
let target: { readonly host: string; readonly port: number } | null = null;
let isCut = false;

function carry(socket: Socket): void {
  if (isCut || !target) {
    socket.destroy();
    return;
  }
  const far = connect(target);
  for (const [end, other] of [
    [socket, far],
    [far, socket],
  ] as const) {
    sockets.add(end);
    end.on("error", () => other.destroy());
    end.on("close", () => {
      sockets.delete(end);
      other.destroy();
    });
  }
  pass(socket, far, incoming);
  pass(far, socket, outgoing);
}

function pass(from: Socket, to: Socket, passing: Set<Socket>): void {
  passing.add(from);
  from.pipe(to);
  from.on("close", () => passing.delete(from));
}

/** Discards the data but keeps the connections open. */
function lose(passing: Set<Socket>): void {
  for (const from of passing) from.unpipe().resume();
}

function obey(order: Order): void {
  if (order.kind === "connect") {
    target = order;
    return;
  }
  if (order.kind === "lose") return lose(order.what === "incoming" ? incoming : outgoing);
  isCut = order.kind === "cut";
  if (isCut) for (const socket of sockets) socket.destroy();
}

const server = createServer(carry).listen(0, "127.0.0.1");
await once(server, "listening");
parentPort?.on("message", (order: Order) => {
  obey(order);
  parentPort?.postMessage("done");
});
parentPort?.postMessage(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
