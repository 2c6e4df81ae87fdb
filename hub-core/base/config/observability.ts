/** The federation file's settings for the logs and traces that Cloudflare collects, stores and exports over OTLP. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";

const signal = {
  sampling_rate: z.number().min(0).max(1).optional(),
  otlp_destinations: z
    .array(
      asName(z.string()).regex(/^[^:/]{1,128}$/, "the name of a destination in Cloudflare's dashboard, not its URL"),
    )
    .max(16)
    .optional(),
  persist: z.boolean().optional(),
};

export const observabilitySchema = z.strictObject({
  logs: z.strictObject({ ...signal, invocations: z.boolean().optional() }).optional(),
  traces: z.strictObject(signal).optional(),
});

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
