/** The federation file's settings for the logs and traces that Cloudflare collects, stores and exports over OTLP. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";

const samplingRate = z.number().min(0).max(1).optional();
const destinations = z
  .array(asName(z.string()).regex(/^[^:/]{1,128}$/, "the name of a destination in Cloudflare's dashboard, not its URL"))
  .max(16)
  .optional();

const logsSchema = z.strictObject({
  sampling_rate: samplingRate.describe(
    "The share of invocations whose log lines Cloudflare collects. 0 turns logs off.",
  ),
  otlp_destinations: destinations.describe(
    "The destinations to which Cloudflare [exports](../operation/MONITORING.md#export-logs-and-traces) logs.",
  ),
  persist: z.boolean().optional().describe("Whether Cloudflare also stores the logs."),
  invocations: z.boolean().optional().describe("Adds a line for every request, alarm and socket message."),
});

const tracesSchema = z.strictObject({
  sampling_rate: samplingRate.describe(
    "The share of requests that Cloudflare traces. Without a `traces` section, it traces none.",
  ),
  otlp_destinations: destinations.describe("The destinations to which Cloudflare exports traces."),
  persist: z.boolean().optional().describe("Whether Cloudflare also stores the traces."),
});

export const observabilitySchema = z.strictObject({ logs: logsSchema.optional(), traces: tracesSchema.optional() });

export type WrittenObservability = z.infer<typeof observabilitySchema>;

export interface Signal {
  /** Fraction of the invocations that are recorded. With 0, nothing is collected. */
  readonly samplingRate: number;
  readonly destinations: readonly string[];
  /** Whether Cloudflare also stores the data. */
  readonly persist: boolean;
}

export interface Observability {
  readonly logs: Signal;
  readonly traces: Signal;
  /**
   * Whether Cloudflare logs every invocation. Off by default, because every probe between hubs would be a billed line.
   */
  readonly invocationLogs: boolean;
}

const TRACE_SAMPLING_RATE = 0.01;

export function resolveObservability({ logs, traces }: WrittenObservability = {}): Observability {
  return {
    logs: signalOf(logs, 1),
    traces: signalOf(traces, traces ? TRACE_SAMPLING_RATE : 0),
    invocationLogs: logs?.invocations ?? false,
  };
}

function signalOf(written: WrittenObservability["traces"], defaultRate: number): Signal {
  return {
    samplingRate: written?.sampling_rate ?? defaultRate,
    destinations: written?.otlp_destinations ?? [],
    persist: written?.persist ?? true,
  };
}
