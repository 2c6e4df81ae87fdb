/** Follows an edge's event stream until the command's output is closed. */
import { ProblemError, reasonOf, UnreachableError } from "../../client/errors.ts";
import { follow, type Told } from "../../client/event-stream.ts";
import { edgesOf, problemError } from "./api.ts";
import { CommandError } from "./errors.ts";
import { progress } from "./output.ts";
import type { Target } from "./target.ts";

/** Throws `CommandError` if the edge rejects the watch, at the start or later. */
export async function* followed(target: Target, path: string): AsyncGenerator<Told> {
  const unread = new AbortController();
  // Stop when the reader of the output, such as `head`, exits.
  process.stdout.once("error", () => unread.abort());
  const interrupted = (reason: string): void => progress(`the stream was interrupted (${reason}): reconnecting`);
  try {
    yield* follow(edgesOf(target), path, { signal: unread.signal, interrupted, exactNumber: JSON.rawJSON });
  } catch (error) {
    if (error instanceof ProblemError) throw problemError({ status: error.status, body: error.problem });
    if (error instanceof UnreachableError)
      throw new CommandError(`${target.url} does not answer (${reasonOf(error.cause)})`);
    throw error;
  }
}
