/** The causes of a cluster's failure, and the texts that explain them. */

export const CAUSES = ["heartbeat", "check", "probe", "service", "agent"] as const;
export type Cause = (typeof CAUSES)[number];

/** An endpoint also fails by the `report` of a heartbeat, or by an `ejection` after failed requests. */
export const ENDPOINT_CAUSES = [...CAUSES, "report", "ejection"] as const;
export type EndpointCause = (typeof ENDPOINT_CAUSES)[number];

/** A `degraded` application fails its check, but may well serve its pages. */
export const CHECK_FAILURES = ["down", "degraded"] as const;
export type CheckFailure = (typeof CHECK_FAILURES)[number];

/** The beginning of the reason for each cause. */
export const REASONS = {
  heartbeat: "no heartbeat",
  check: "check: ",
  probe: "endpoint: ",
  service: "unhealthy: ",
  agent: "its address answers again, but its agent has not reported since the failure",
  // The agent's own reason would show the private addresses behind a tunnel.
  report: "its agent reports it as unhealthy",
  ejection: "fails the requests for ",
} as const satisfies Record<EndpointCause, string>;

/** Precedes `positionsOf` in the reason of an ejection whose names do not fit. */
export const BY_POSITION = `${REASONS.ejection}#`;
const DEGRADED = /^check: (HTTP (?!50[24]|5[23]\d)|.*the required text$)|no answer from \S+ within \d/;

/** True if the reason of a critical cluster shows that its application still runs. */
export function isDegraded(reason: string): boolean {
  return DEGRADED.test(reason);
}

type Services = readonly { readonly name: string }[];

/** Encodes a subset of a record's services. Each hex digit has the bits of four of them, lowest first. */
export function positionsOf(services: Services, names: readonly string[]): string {
  const digits = Array.from({ length: Math.ceil(services.length / 4) }, (_, at) =>
    services.slice(4 * at, 4 * at + 4).reduce((bits, { name }, i) => bits | (Number(names.includes(name)) << i), 0),
  );
  return digits.map((bits) => bits.toString(16)).join("");
}

export function namesAt(services: Services, positions: string): string[] {
  const isSet = (at: number): boolean => ((Number.parseInt(positions.charAt(at >> 2), 16) >> (at & 3)) & 1) === 1;
  return services.flatMap(({ name }, at) => (isSet(at) ? name : []));
}
