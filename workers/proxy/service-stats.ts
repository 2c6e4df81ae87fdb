/** Per-service proxy statistics of this isolate: outlier detection and response times. */
import { AnswerTimes } from "./hedging.ts";
import { Outliers } from "./outliers.ts";

export interface ServiceStats {
  readonly outliers: Outliers;
  readonly times: AnswerTimes;
}

const MAX_SERVICES = 256;
const of = new Map<string, ServiceStats>();

/** Call only for services that exist, so that clients cannot evict entries with invented names. */
export function statsOf(service: string): ServiceStats {
  const known = of.get(service);
  if (known) return known;
  if (of.size >= MAX_SERVICES) of.delete(of.keys().next().value as string);
  const fresh = { outliers: new Outliers(), times: new AnswerTimes() };
  of.set(service, fresh);
  return fresh;
}
