/** Decides which endpoints of a cluster are published as failing (REG-150). Each has its own flap damping. */
import { type Ejection, type EndpointFault, ejectionOf, endpointFault } from "../../../base/checks/endpoints.ts";
import { cutToBytes } from "../../../base/input/cut-to-bytes.ts";
import { isHttp } from "../../../base/network/endpoint-address.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import { type ClusterRecord, REASON_BYTES } from "../../../base/wire/catalog.ts";
import { FlapDamper } from "./flap-damper.ts";

type Listed = ClusterRecord["failingEndpoints"];

/** The reasons of a cluster's endpoints share this many bytes, so that the largest record still fits into a frame. */
const REASONS_BYTES = 2_048;

export class FailingEndpoints {
  /** When a recovery that is held back may be published. */
  heldUntil: Millis = Number.POSITIVE_INFINITY;
  ejected: readonly Ejection[] = [];
  readonly #windowMs: DurationMs;
  readonly #dampers = new Map<string, FlapDamper>();

  constructor(flapWindowMs: DurationMs) {
    this.#windowMs = flapWindowMs;
  }

  /** `faults` has the failures by URL, and `failure` is that of the whole cluster. Returns null if the record's list stays. */
  next(
    record: ClusterRecord,
    faults: () => ReadonlyMap<string, EndpointFault>,
    failure: EndpointFault | null,
    now: Millis,
  ): Listed | null {
    this.heldUntil = Number.POSITIVE_INFINITY;
    const { endpoints, state, failingEndpoints: old } = record;
    const urls = endpoints.map(({ url }) => url);
    // The state of a draining cluster hides its failure, although it still has sessions.
    const hidden = state === "draining" ? failure : null;
    const faultOf =
      hidden === null && urls.length > 1 && state !== "critical"
        ? this.#damped(record, urls, faults(), now)
        : () => hidden;
    const ejectionAt = (url: string): EndpointFault | null => {
      const services = this.ejected.flatMap((each) => (each.url === url ? each.service : []));
      return ejectionOf(record, services, bytesEach(urls));
    };
    const listed = state === "critical" ? [] : listOf(urls, (url) => faultOf(url) ?? ejectionAt(url));
    return essenceOf(listed) === essenceOf(old) ? null : listed;
  }

  #damped(
    record: ClusterRecord,
    urls: readonly string[],
    faults: ReadonlyMap<string, EndpointFault>,
    now: Millis,
  ): (url: string) => EndpointFault | null {
    for (const url of this.#dampers.keys()) if (!urls.includes(url)) this.#dampers.delete(url);
    const steady = urls.filter((url) => !faults.has(url) && endpointFault(record, url) === null);
    return (url) => {
      const fault = faults.get(url) ?? null;
      const published = endpointFault(record, url);
      if ((fault === null) === (published === null)) return fault;
      const damper = this.#dampers.getOrInsertComputed(url, () => new FlapDamper(this.#windowMs, now));
      // An endpoint that flaps is better than those that fail.
      if (fault === null && !damper.mayImprove(now) && steady.some((other) => isHttp(other) === isHttp(url))) {
        this.heldUntil = Math.min(this.heldUntil, damper.improvesAt(now));
        return published;
      }
      damper.spend(now);
      return fault;
    };
  }
}

/** A new reason for a failed check is not worth a publication. */
function essenceOf(listed: Listed): string {
  return listed.map(({ index, ejected }) => `${index} ${ejected}`).join();
}

/** The failures that survive a new registration. Without heartbeats, nothing would end those that an agent reported. */
export function inheritedFaults(former: ClusterRecord, urls: readonly string[], hasHeartbeats: boolean): Listed {
  return listOf(urls, (url) => endpointFault(former, url)).filter(({ cause }) => hasHeartbeats || cause !== "report");
}

export function reportedByAgent(record: ClusterRecord): string[] {
  return record.endpoints.map(({ url }) => url).filter((url) => endpointFault(record, url)?.cause === "report");
}

function bytesEach(urls: readonly string[]): number {
  return Math.min(REASON_BYTES, Math.floor(REASONS_BYTES / urls.length));
}

function listOf(urls: readonly string[], faultOf: (url: string) => EndpointFault | null): Listed {
  return urls.flatMap((url, index) => {
    const fault = faultOf(url);
    return fault ? [{ ...fault, index, reason: cutToBytes(fault.reason, bytesEach(urls)) }] : [];
  });
}
