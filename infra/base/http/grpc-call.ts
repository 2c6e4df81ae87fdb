/** Tells the gRPC calls that should end soon from streams that may be quiet. Only a method's earlier calls show which it is. */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { GrpcCall } from "../../../lib/proxy/payload.ts";
import type { Body } from "./body.ts";
import type { Incoming } from "./incoming.ts";

const BRIEF_MS: DurationMs = 4_000;
const MAX_METHODS = 1_024;

/** The hashes of the methods of which a call has soon ended with OK. A stream that is refused ends soon too. */
const briefMethods = new BoundedMap<number, true>(MAX_METHODS);

export function grpcCallOf(incoming: Incoming, upload: Body, now: () => Millis): GrpcCall {
  const method = hash32(incoming.target);
  const startedAt = now();
  incoming.whenDone(() => {
    const status = incoming.answer?.body.trailers?.get("grpc-status");
    if (status === "0" && now() - startedAt < BRIEF_MS) briefMethods.renew(method, true);
  });
  return { isWhole: () => upload.isOver && !upload.error, isBrief: briefMethods.has(method) };
}
