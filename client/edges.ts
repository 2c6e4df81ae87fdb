/** Edges as a long-lived process reaches them: through a forward proxy if it has one, and over sessions if it can. */
import { type AccessOptions, edgesOf } from "./edge-options.ts";
import { Failover } from "./failover.ts";
import { EdgeSession, TRANSPORTS, type Transport } from "./transport.ts";
import { fetchAsMpreg } from "./user-agent.ts";

export class Edges extends Failover {
  constructor(options: AccessOptions, transport: Transport = "http") {
    if (!TRANSPORTS.includes(transport))
      throw new TypeError(`transport is "${transport}", expected one of ${TRANSPORTS.join(", ")}`);
    super(options, edgesOf(options, fetchAsMpreg), ({ url, through }, fellSilent) =>
      transport === "http" || through ? undefined : new EdgeSession(url, transport, fellSilent),
    );
  }
}
