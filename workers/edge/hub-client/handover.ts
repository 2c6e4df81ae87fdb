/**
 * Metadata of a forwarded request: the edges that it has passed and the client's position and address. It travels in a short-lived
 * JWT signed with the peer key, so that clients cannot forge it.
 */
import { errors, type JWTPayload, SignJWT } from "jose";
import { FederationKeys } from "../../../durable-objects/links/index.ts";
import type { Binding } from "../../../hub-core/base/caller.ts";
import type { Coordinates, HubId, Millis } from "../../../hub-core/base/types.ts";

export const HANDOVER_HEADER = "x-mpreg-handover";
/** The `typ` header distinguishes these tokens from peer tokens, which use the same key. */
const TYPE = "mpreg-handover+jwt";
const LIFETIME_SECONDS = 60;
/** Clocks of different regions may differ by this much. */
const CLOCK_TOLERANCE_SECONDS = 10;
const MAX_TOKEN_BYTES = 8_192;

export interface Handover {
  /** The edges that have forwarded the request, in order. */
  readonly passed: readonly string[];
  /** How many times hubs have redirected the request. */
  readonly redirects: number;
  /** The client's position, as determined by the first edge. */
  readonly client: Coordinates | null;
  /** The client's address, as determined by the first edge. */
  readonly address?: string | null;
  /** When the first edge stops waiting for a write that it may give to another hub. */
  readonly until?: Millis | undefined;
  /** The caller, if it has reached the first edge through the entrypoint `Api`. */
  readonly binding?: Binding | undefined;
}

/** The value for a request that was not forwarded. */
export const FROM_CLIENT: Handover = { passed: [], redirects: 0, client: null };

export function isForwarded({ passed }: Handover): boolean {
  return passed.length > 0;
}

export class Handovers {
  readonly #federation: string;
  readonly #keys: FederationKeys;

  /** Without keys, the header is neither written nor trusted. */
  constructor(federation: string, keys: readonly string[]) {
    this.#federation = federation;
    this.#keys = new FederationKeys(keys);
  }

  async write(
    headers: Headers,
    to: HubId,
    { passed, redirects, client, address, until, binding }: Handover,
    now = Date.now(),
  ): Promise<void> {
    headers.delete(HANDOVER_HEADER);
    if (this.#keys.size === 0) return;
    const issuedAt = Math.floor(now / 1_000);
    const at = client && { latitude: client.latitude, longitude: client.longitude };
    const token = await this.#keys.sign(
      new SignJWT({ passed, redirects, client: at, address, until, binding })
        .setProtectedHeader({ alg: "HS256", typ: TYPE })
        .setIssuer(this.#federation)
        .setAudience(to)
        .setIssuedAt(issuedAt)
        .setExpirationTime(issuedAt + LIFETIME_SECONDS),
    );
    headers.set(HANDOVER_HEADER, token);
  }

  /**
   * Verifies and returns a request's forwarding metadata. `to` is the addressed hub. Forwarded requests always address
   * one, so null means a direct request.
   */
  async read(headers: Headers, to: HubId | null, now: Millis = Date.now()): Promise<Handover> {
    const token = headers.get(HANDOVER_HEADER);
    if (token === null || to === null || token.length > MAX_TOKEN_BYTES) return FROM_CLIENT;
    try {
      const payload = await this.#keys.verify(token, {
        typ: TYPE,
        issuer: this.#federation,
        audience: to,
        requiredClaims: ["iat", "exp"],
        maxTokenAge: LIFETIME_SECONDS,
        clockTolerance: CLOCK_TOLERANCE_SECONDS,
        currentDate: new Date(now),
      });
      return handoverOf(payload);
    } catch (error) {
      // A request may have waited at a frozen edge. Without its deadline, it could undo a later decision (REG-29).
      if (error instanceof errors.JWTExpired) return { ...FROM_CLIENT, until: handoverOf(error.payload).until };
      if (error instanceof errors.JOSEError) return FROM_CLIENT;
      throw error;
    }
  }
}

function handoverOf({ passed, redirects, client, address, until, binding }: JWTPayload): Handover {
  return {
    passed: Array.isArray(passed) ? passed.map(String) : [],
    redirects: typeof redirects === "number" ? redirects : 0,
    client: (client as Coordinates | null | undefined) ?? null,
    ...(typeof address === "string" && { address }),
    ...(typeof until === "number" && { until }),
    ...(binding !== undefined && { binding: binding as Binding }),
  };
}
