/** Prometheus' own checker. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";

const MONITORING = join(import.meta.dirname, "../../infra/monitoring");

const HOW_TO_GET_IT = `promtool is missing; it comes with Prometheus.
  Debian, Ubuntu: apt-get install --no-install-recommends prometheus
  macOS:          brew install prometheus
  elsewhere:      https://prometheus.io/download`;

export interface Verdict {
  readonly passed: boolean;
  readonly said: string;
}

export function promtool(args: readonly string[], input = ""): Verdict {
  const { error, status, stdout, stderr } = spawnSync("promtool", args, { cwd: MONITORING, input, encoding: "utf8" });
  if (error) throw (error as NodeJS.ErrnoException).code === "ENOENT" ? new Error(HOW_TO_GET_IT) : error;
  return { passed: status === 0, said: `${stdout}${stderr}`.trim() };
}

/** Checks before all tests that promtool is installed. */
export default function setup(): void {
  promtool(["--version"]);
}
