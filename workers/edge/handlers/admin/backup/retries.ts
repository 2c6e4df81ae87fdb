/** Carries a backup or restore through elections, starting hubs and the limit on the write rate. */
import { answered, type Problem, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../../../hub-core/base/types.ts";
import { sleep } from "../../../../../lib/waits.ts";

const TRIES = 5;
const TRY_AGAIN_MS: DurationMs = 500;
/** Limits on the count and total size of concurrent writes. */
const MAX_WRITES = 128;
const MAX_WRITE_CHARACTERS = 512 * 1_024;

/** A write that can be repeated safely. */
export interface Write {
  send(): Promise<Reply>;
  readonly characters?: number;
  /** An error code that shows that the write has had its effect already. */
  readonly asGood?: string;
}

/** Repeats a request while it fails for a reason that passes. `also` names further error codes of that kind. */
export async function withRetries<T>(ask: () => Promise<Reply<T>>, ...also: readonly string[]): Promise<Reply<T>> {
  for (let tries = 1; ; tries++) {
    const reply = await ask();
    if (reply.ok || tries === TRIES || !(isTransient(reply.problem) || also.includes(reply.problem.code))) return reply;
    const { code, extra } = reply.problem;
    // The limit is in writes per second, so a short wait is enough for one more.
    await sleep(tries * (code === "rate_limited" ? Math.ceil(1_000 / Number(extra?.limit)) : TRY_AGAIN_MS));
  }
}

/** 507 is included, because a hub learns with a delay that other hubs have room or that a limit was raised. */
function isTransient({ status }: Problem): boolean {
  return status === 429 || status === 503 || status === 504 || status === 507;
}

/**
 * Sends the writes in concurrent batches. Concurrent writes share a call to their hub, and Cloudflare limits a request's
 * calls. After failures, one write is therefore repeated until it succeeds, and the others follow together, as many as
 * the write rate allows in a second. Stops at the first write that fails for good.
 */
export async function writeAll(writes: Iterable<Write>, atOnce = MAX_WRITES): Promise<Reply<null>> {
  const attempt = async ({ send, asGood }: Write): Promise<Reply> => {
    const reply = await send();
    return !reply.ok && reply.problem.code === asGood ? answered(null) : reply;
  };
  let perSecond = Infinity;
  const failedOf = async (some: readonly Write[]): Promise<Write[]> => {
    const replies = await Promise.all(some.map(attempt));
    for (const reply of replies)
      if (!reply.ok && reply.problem.code === "rate_limited") perSecond = Number(reply.problem.extra?.limit) || 1;
    return some.filter((_, i) => !replies[i]?.ok);
  };
  for (const batch of batchesOf(writes, atOnce)) {
    const failed = await failedOf(batch);
    while (failed.length > 0) {
      const [first, ...others] = failed.splice(0, 1 + perSecond);
      const reply = await withRetries(() => attempt(first as Write));
      if (!reply.ok) return reply;
      await sleep(Math.ceil((1_000 * (others.length + 1)) / perSecond));
      failed.push(...(await failedOf(others)));
    }
  }
  return answered(null);
}

/** A batch ends with the write that reaches one of the limits. */
export function* batchesOf<T extends Pick<Write, "characters">>(
  writes: Iterable<T>,
  atOnce: number,
  maxCharacters = MAX_WRITE_CHARACTERS,
): Generator<readonly T[]> {
  let batch: T[] = [];
  let characters = 0;
  for (const write of writes) {
    batch.push(write);
    characters += write.characters ?? 0;
    if (batch.length < atOnce && characters < maxCharacters) continue;
    yield batch;
    batch = [];
    characters = 0;
  }
  if (batch.length > 0) yield batch;
}
