/** Follows an edge's event stream until the command's output is closed. */
import type { Edges } from "../../client/edges.ts";
import { ProblemError, reasonOf, UnreachableError } from "../../client/errors.ts";
import { watch } from "../../client/watch.ts";
import type { Change, Watched } from "../../client/watch-cursor.ts";
import { edgesOf, problemError } from "../base/api.ts";
import { CommandError } from "../base/errors.ts";
import { progress } from "./output.ts";
import { resolveTarget, type TargetOptions } from "./target.ts";

/** Throws `CommandError` if the edge rejects the watch, at the start or later. */
export async function* followed(options: TargetOptions, watched: Watched): AsyncGenerator<Change> {
  let target = await resolveTarget(options, "viewer");
  // Resolve the target for each connection, because a watch may outlive a token of the local planet.
  const send: Edges["send"] = async (...request) => {
    target = await resolveTarget(options, "viewer");
    return edgesOf(target).send(...request);
  };
  const unread = new AbortController();
  // Stop when the reader of the output, such as `head`, exits.
  process.stdout.once("error", () => unread.abort());
  const interrupted = (reason: string): void => progress(`the stream was interrupted (${reason}): reconnecting`);
  try {
    yield* watch({ send }, { ...watched, signal: unread.signal, interrupted }, JSON.rawJSON);
  } catch (error) {
    if (error instanceof ProblemError) throw problemError({ status: error.status, body: error.problem, target });
    if (error instanceof UnreachableError)
      throw new CommandError(`${target.url} does not answer (${reasonOf(error.cause)})`);
    throw error;
  }
}
