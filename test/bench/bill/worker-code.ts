/** Loads the code of the Workers into Node, which lacks the platform's modules and cannot import text. */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";

const MODULES: Readonly<Record<string, string>> = {
  "cloudflare:workers": `
    export class DurableObject { constructor(ctx, env) { this.ctx = ctx; this.env = env; } }
    export class WorkerEntrypoint {}`,
  "cloudflare:sockets": `export function connect() { throw new Error("Connection refused"); }`,
};

registerHooks({
  resolve: (name, context, next) => (name in MODULES ? { url: name, shortCircuit: true } : next(name, context)),
  load(url, context, next) {
    const text = url.endsWith(".sql") && `export default ${JSON.stringify(readFileSync(fileURLToPath(url), "utf8"))}`;
    const source = MODULES[url] ?? text;
    return source ? { format: "module", source, shortCircuit: true } : next(url, context);
  },
});
// Hubs register an automatic answer to pings, although none arrives here.
Object.assign(globalThis, { WebSocketRequestResponsePair: class {} });

// Virtual time would pass while Node reads the modules that a hub loads on demand.
await Promise.all([import("../../../durable-objects/hub-code.ts"), import("../../../workers/edge/serve.ts")]);

export const { HubObject } = await import("../../../workers/index.ts");
export const { wakeHubs } = await import("../../../workers/edge/hub-client/wake.ts");
export const { handle } = await import("../../../workers/edge/app.test-helper.ts");
export const { siteWorker } = await import("../../../workers/site/worker.ts");
export const { relayCheck } = await import("../../../workers/site/check-relay.ts");
