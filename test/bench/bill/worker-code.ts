/** Loads the code of the Workers into Node, which lacks the platform's modules and cannot import text. */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { BUILD } from "./build.ts";
import { withOwnVariables } from "./module-state.ts";

const urlOf = (path: string): string => `${pathToFileURL(BUILD)}/${path}`;
/** The core is left out, because it keeps no state in its modules. */
const STATEFUL = ["addons", "workers", "lib", "durable-objects"].map((it) => urlOf(`${it}/`));
/** Its variables only keep the parsed federation file, which would take each new isolate 10 ms. */
const SHARED = "/deployment/federation.ts";

const MODULES: Readonly<Record<string, string>> = {
  "cloudflare:workers": `
    export class DurableObject { constructor(ctx, env) { this.ctx = ctx; this.env = env; } }
    export class WorkerEntrypoint extends DurableObject {}`,
  "cloudflare:sockets": "export const connect = (address) => globalThis.connectSocket(address);",
};

registerHooks({
  resolve: (name, context, next) => (name in MODULES ? { url: name, shortCircuit: true } : next(name, context)),
  load(url, context, next) {
    const text = url.endsWith(".sql") && `export default ${JSON.stringify(readFileSync(fileURLToPath(url), "utf8"))}`;
    const source = MODULES[url] ?? text;
    if (source) return { format: "module", source, shortCircuit: true };
    const loaded = next(url, context);
    const isStateful =
      url.endsWith(".ts") && !url.endsWith(SHARED) && STATEFUL.some((folder) => url.startsWith(folder));
    return isStateful ? { ...loaded, source: withOwnVariables(String(loaded.source)) } : loaded;
  },
});

/** A Worker's request has `cf`, and passes it on to its copies. */
class WorkerRequest extends Request {
  constructor(input: string | Request, init?: RequestInit) {
    // Only Node demands this option for a streamed body.
    super(input, init?.body && !(init instanceof Request) ? ({ ...init, duplex: "half" } as RequestInit) : init);
    Object.assign(this, { cf: init?.cf ?? (input as Request).cf });
  }
}
// Hubs register an automatic answer to pings, although none arrives here.
Object.assign(globalThis, { Request: WorkerRequest, WebSocketRequestResponsePair: class {} });
/** Simulated bodies always have their stated length. */
class FixedLengthStream extends TransformStream {
  constructor(_length: number) {
    super();
  }
}
Object.assign(globalThis, { IdentityTransformStream: TransformStream, FixedLengthStream });

// Virtual time would pass while Node reads the modules that a hub loads on demand.
const ENTRY = urlOf("workers/index.ts");
const onDemand = readFileSync(fileURLToPath(ENTRY), "utf8").matchAll(/import\("(.+?)"\)/g);
await Promise.all([
  import(urlOf("durable-objects/hub-code.ts")),
  import(urlOf("workers/edge/app.test-helper.ts")),
  ...Array.from(onDemand, ([, path = ""]) => import(new URL(path, ENTRY).href)),
]);

export const {
  HubObject,
  Api,
  default: regionWorker,
}: typeof import("../../../workers/index.ts") = await import(ENTRY);
export const { siteWorker }: typeof import("../../../workers/site/worker.ts") = await import(
  urlOf("workers/site/worker.ts")
);
export const { relayCheck }: typeof import("../../../workers/site/check-relay.ts") = await import(
  urlOf("workers/site/check-relay.ts")
);
