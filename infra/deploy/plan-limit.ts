/**
 * Lets Cloudflare find out whether the account has the paid plan, for credentials that may not read the subscriptions.
 * Those of `wrangler login` may not. The free plan refuses every upload that sets a limit for CPU time.
 */
import { readFile, writeFile } from "node:fs/promises";
import { parse, stringify, type TomlTable } from "smol-toml";
import { WranglerFailed } from "./wrangler.ts";

/** The paid plan's default, so the limit changes nothing there. */
const USUAL_CPU_MS = 30_000;

/** Edits the wrangler file `config`, so that the upload of `environment` fails on the free plan. */
export async function requirePaidPlan(config: string, environment: string): Promise<void> {
  const settings = parse(await readFile(config, "utf8"));
  const own = (settings.env as Record<string, TomlTable>)[environment] as TomlTable;
  own.limits = { cpu_ms: USUAL_CPU_MS, ...((own.limits ?? settings.limits) as TomlTable | undefined) };
  await writeFile(config, stringify(settings));
}

export function isRefusedAsFreePlan(error: unknown): boolean {
  return error instanceof WranglerFailed && error.message.includes("[code: 100328]");
}
