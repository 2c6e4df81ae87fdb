/** The addresses of the benchmark's network. `wire.c` explains why 10.S.D.1 names both ends of a path. */

/** The numbers of the parties begin here. A party that both calls and listens has the same number in both roles. */
export const FIRST = { cluster: 1, neighbour: 61, region: 121, edge: 141, caller: 161, judge: 201 } as const;

/** Without a source, this is the address that the party publishes. */
export function addressOf(destination: number, source = 0): string {
  return `10.${source}.${destination}.1`;
}

/** Reads a peer's address, which may have a port. Null for a peer on loopback. */
export function endsOf(address = ""): { source: number; destination: number } | null {
  const [, source, destination] = /^10\.(\d+)\.(\d+)\.1\b/.exec(address) ?? [];
  return source === undefined ? null : { source: Number(source), destination: Number(destination) };
}

/** Adds the source to a published address, which may be the host of a URL. Other addresses stay as they are. */
export function sentFrom(source: number, target: string): string {
  return target.replace(/^(\w+:\/\/)?10\.0\./, (_, scheme = "") => `${scheme}10.${source}.`);
}
