/** Builds a script without sending it, and returns its size as wrangler prints it. */
import { DEPLOY, type Wrangler, wrangler } from "./wrangler.ts";

export async function uploadSize(tool: Wrangler, environment: string): Promise<string> {
  const output = await wrangler(tool, environment, [...DEPLOY, "--dry-run"]);
  return /Total Upload: (.*)/.exec(output)?.[1] ?? "unknown";
}
