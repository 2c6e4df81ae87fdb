/** Prepares the modules and the variable with which a local runtime enforces the platform's limits. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { BUILT, IS_BUILT, PLATFORM_WRAPPER_ENTRY } from "../../base/layout.ts";
import { compileWorker } from "../../base/runtime/bundle.ts";
import { writeWhole } from "../../base/runtime/files.ts";
import type { Enforcement, LimitMode } from "./limits.ts";

export interface Deployed {
  /** File of the Worker's bundle. */
  readonly bundle: string;
  /** The Worker's environment variables, including secrets. */
  readonly variables: Readonly<Record<string, string>>;
}

/** A previous deployment, which Durable Objects keep running until the time `until`, as they do on Cloudflare. */
export type Deferred = Deployed & { readonly until: number };

export interface Enforced {
  /** Files of the runtime's modules by name, the main module first. */
  readonly modules: Readonly<Record<string, string>>;
  /**
   * Environment variables for the wrapper. They can contain the previous deployment's secrets, so keep them out of
   * files.
   */
  readonly secrets: Readonly<Record<string, string>>;
}

let wrapper: Promise<Uint8Array> | undefined;

/**
 * Wraps the Worker in code that enforces Cloudflare's limits. Writes the wrapper's files into `directory`, and returns
 * the modules and variables to run workerd with.
 */
export async function enforceLimits(
  mode: LimitMode,
  directory: string,
  current: Deployed,
  previous: Deferred | null = null,
): Promise<Enforced> {
  if (mode === "off") return { modules: { worker: current.bundle }, secrets: {} };
  wrapper ??= IS_BUILT ? readFile(BUILT.platformWrapper) : compileWorker(PLATFORM_WRAPPER_ENTRY);
  const modules = {
    main: join(directory, "platform-main.mjs"),
    wrapper: join(directory, "platform-wrapper.mjs"),
    worker: current.bundle,
    // Load the previous deployment as a separate module even if its code is the same, because the Worker caches its
    // configuration in globals.
    ...(previous && { previous: previous.bundle }),
  };
  await writeWhole(modules.wrapper, await wrapper);
  await writeWhole(modules.main, mainModule(previous ? "previous" : "worker"));
  const enforcement: Enforcement = {
    isStrict: mode !== "on",
    hasNetwork: mode === "network",
    ...(previous && { previous: { until: previous.until, variables: changedVariables(previous, current) } }),
  };
  return { modules, secrets: { PLATFORM: JSON.stringify(enforcement) } };
}

function mainModule(previous: string): string {
  return `import { limitEdge, limitEntrypoint, limitObject } from "./wrapper";
import edge, * as current from "./worker";
import { HubObject as Previous } from "./${previous}";
export * from "./worker";
export const HubObject = limitObject(current.HubObject, Previous);
export const Api = limitEntrypoint(current.Api);
export default limitEdge(edge);
`;
}

function changedVariables(
  { variables: before }: Deployed,
  { variables: now }: Deployed,
): Record<string, string | null> {
  const names = Object.keys({ ...before, ...now }).filter((name) => before[name] !== now[name]);
  return Object.fromEntries(names.map((name) => [name, before[name] ?? null]));
}
