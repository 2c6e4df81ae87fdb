/** Checks consensus in every group, with keys that a lease removes even if this process is killed. */
import { downGroupOf } from "../../../hub-core/base/types.ts";
import { callOk, nullOn } from "../../base/api.ts";
import { type Check, type Finding, failed, failureAt, messageOf, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

const WRITES = 200;
const LEASE_MS = 300_000;
/**
 * Highest acceptable median latency. It allows three round trips around the world: to the hub, to its leader, and to a
 * quorum.
 */
const SLOW_MS = 1_500;

export const writes: Check = {
  expected: `${WRITES} writes commit, and each is then read from another hub, with medians below ${SLOW_MS} ms`,
  advice:
    "Run mpreg status to see whether the group has a leader and a quorum. If a read missed a write, remove any cache rule that covers /api/.",
  async run(session) {
    const groups = [...new Set(session.hubs.flatMap((hub) => downGroupOf(hub) ?? []))];
    const findings: Finding[] = [];
    for (const [index, group] of groups.entries()) {
      const share = Math.floor((WRITES + index) / groups.length);
      findings.push(await writeAndRead(session, group, share).catch(failureAt(`group ${group}`)));
    }
    return findings;
  },
};

export const etags: Check = {
  expected: "a key's ETag reaches the client, and is accepted in If-Match",
  advice: "Remove any rule or proxy that changes ETag or If-Match under /api/.",
  async run(session) {
    const query = { lease: await grantLease(session, "global") };
    const write = { param: { key: `${session.id}/tagged` }, query, json: "value" };
    let tag = "";
    await session.call(({ api }) => api.state[":key{[^]+}"].$put({ ...write, header: {} }));
    await session.call(async ({ api }) => {
      const response = await api.state[":key{[^]+}"].$get({
        param: write.param,
        query: { consistency: "linearizable" },
      });
      tag = response.headers.get("etag") ?? "";
      return response;
    });
    if (tag === "") return [failed("the response had no ETag")];
    await session.call(({ api }) => api.state[":key{[^]+}"].$put({ ...write, header: { "if-match": tag } }));
    return [ok(`a write with If-Match: ${tag} was applied`)];
  },
};

async function writeAndRead(session: Session, group: string, count: number): Promise<Finding> {
  const scope = group === "global" ? group : `region:${group}`;
  const lease = await grantLease(session, scope);
  const parent = session.hubs.find((hub) => downGroupOf(hub) === group);
  const members = session.hubs.filter((hub) => hub === parent || hub.parent === parent?.hub_id);
  const member = (index: number) => ({ hub: members[index % members.length]?.hub_id });
  const writeMs: number[] = [];
  const readMs: number[] = [];
  const errors: unknown[] = [];
  await mapConcurrently(Array.from({ length: count }), async (_, index) => {
    // Stop after an error, because without a quorum every further write would wait for its timeout.
    if (errors.length > 0) return;
    const param = { key: `${session.id}/${index}` };
    const json = `value ${index}`;
    try {
      const startedAt = performance.now();
      await session.call(
        ({ api }) => api.state[":key{[^]+}"].$put({ header: {}, param, query: { scope, lease }, json }),
        member(index),
      );
      const writtenAt = performance.now();
      const query = { scope, consistency: "linearizable" } as const;
      const { value } = await session.call(
        ({ api }) => api.state[":key{[^]+}"].$get({ param, query }),
        member(index + 1),
      );
      if (value !== json) throw new Error("a read did not return the value that was just written");
      writeMs.push(writtenAt - startedAt);
      readMs.push(performance.now() - writtenAt);
    } catch (error) {
      errors.push(error);
    }
  });
  if (errors.length > 0)
    return failed(`group ${group}: stopped after ${readMs.length} of ${count}: ${messageOf(errors[0])}`);
  const found = `group ${group}: ${count} writes (${latencies(writeMs)}) and reads (${latencies(readMs)})`;
  if (Math.max(median(writeMs), median(readMs)) < SLOW_MS) return ok(found);
  return {
    status: "warning",
    found,
    advice: "Compare the hubs' placement, and test your own connection with mpreg network-test.",
  };
}

async function grantLease(session: Session, scope: string): Promise<string> {
  const { lease_id: id } = await session.call(({ api }) =>
    api.leases.$post({ header: {}, json: { ttl_ms: LEASE_MS, scope } }),
  );
  session.removeLater({
    what: `lease ${id} in scope ${scope}`,
    advice: `Wait. The lease expires with its keys within ${LEASE_MS / 60_000} minutes.`,
    remove: (edge) =>
      nullOn(
        "lease_unknown",
        callOk(edge, ({ api }) => api.leases[":id"].$delete({ header: {}, param: { id }, query: { scope } })),
      ),
  });
  return id;
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;
}

function latencies(ms: readonly number[]): string {
  return `median ${Math.round(median(ms))} ms, max ${Math.round(Math.max(...ms))} ms`;
}
