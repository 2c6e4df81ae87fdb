/** Caddy and HAProxy in the city of the first copy. They prefer the nearest copy, and are tuned for these pages. */
import { request } from "undici";
import type { Workspace } from "../../../interop/workspace.ts";
import { until } from "../../../planet/local-planet.ts";
import { cableRoundTripMs } from "../../bill/cables.ts";
import { CHECK_PATH, type Copy } from "./copy.ts";
import { type Answer, COPY_HEADER, type Message, type Scene, type Send } from "./scene.ts";

const caddyfile = (port: number, copies: readonly number[]): string => `{
  admin off
  auto_https off
}
:${port} {
  bind 127.0.0.1
  reverse_proxy ${copies.map((it) => `127.0.0.1:${it}`).join(" ")} {
    lb_policy first
    lb_try_duration 10s
    health_uri ${CHECK_PATH}
    health_interval 2s
    health_timeout 2s
    max_fails 3
    fail_duration 30s
    unhealthy_status 5xx
    unhealthy_latency 1200ms
  }
}
`;

/** A failed server stays out for 30 s, as behind Caddy. HAProxy cannot remove a server for being slow. */
const haproxyFile = (port: number, copies: readonly number[]): string => `
global
  maxconn 400
listen copies
  mode http
  bind 127.0.0.1:${port}
  timeout connect 3s
  timeout check 2s
  timeout server 30s
  timeout client 60s
  option httpchk GET ${CHECK_PATH}
  option redispatch 1
  retry-on all-retryable-errors
  http-request disable-l7-retry unless METH_GET
  balance first
  default-server maxconn 200 check inter 2s rise 15 observe layer7 error-limit 3 on-error mark-down
${copies.map((it) => `  server at-${it} 127.0.0.1:${it}`).join("\n")}
`;

/** The visitors in the other cities go straight to their copy. */
export async function startProxy(
  { setting, copies }: Scene,
  ports: ReadonlyMap<Copy, number>,
  workspace: Workspace,
  nextPort: () => number,
): Promise<Send> {
  const nearestTo = (from: Copy["place"]): number[] =>
    copies
      .toSorted((a, b) => cableRoundTripMs(from, a.place) - cableRoundTripMs(from, b.place))
      .map((copy) => ports.get(copy) as number);
  const port = nextPort();
  const order = nearestTo(copies[0].place);
  if (setting.front === "caddy")
    workspace.start("caddy", ["run", "--config", workspace.write("Caddyfile", caddyfile(port, order))]);
  else workspace.start("haproxy", ["-db", "-f", workspace.write("haproxy.cfg", haproxyFile(port, order))]);
  await until(`${setting.front} answers`, 30_000, async () => (await answerOf(port, CHECK_PATH)).status === 200);
  return ({ sender, from, path }, message) =>
    answerOf(sender === "far" ? (nearestTo(from)[0] as number) : port, path, message);
}

export async function answerOf(port: number, path: string, message?: Message): Promise<Answer> {
  const { statusCode, headers, body } = await request(`http://127.0.0.1:${port}${path}`, message);
  await body.dump();
  return { status: statusCode, copy: (headers[COPY_HEADER] as string | undefined) ?? null };
}
