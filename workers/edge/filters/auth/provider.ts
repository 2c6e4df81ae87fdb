/** Finds the endpoints and keys of the company's identity provider (OpenID Connect Discovery 1.0). */
import type { JWTVerifyGetKey } from "jose";
import { z } from "zod";
import { isLoopback } from "../../../../hub-core/base/config/index.ts";
import { isIssuer, type OidcConfig } from "../../../../hub-core/base/network/oidc.ts";
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import { isolateLog } from "../../../base/telemetry/index.ts";
import { FETCH_TIMEOUT_MS, FIRST_RETRY_MS, fetchBounded, IssuerUnreachable, publishedKeys } from "./published-keys.ts";

const MAX_AGE_MS: DurationMs = 3_600_000;

const endpoint = z.url({ protocol: /^https?$/, abort: true }).refine((text) => {
  const { protocol, hostname } = new URL(text);
  return protocol === "https:" || isLoopback(hostname);
});

const metadataSchema = z.object({
  issuer: z.string(),
  authorization_endpoint: endpoint,
  token_endpoint: endpoint,
  jwks_uri: endpoint,
  id_token_signing_alg_values_supported: z.array(z.string()).exactOptional(),
  authorization_response_iss_parameter_supported: z.boolean().exactOptional(),
});

export type ProviderMetadata = z.output<typeof metadataSchema>;

interface Discovered {
  readonly metadata: ProviderMetadata;
  readonly keys: JWTVerifyGetKey;
}

export class Provider {
  readonly config: OidcConfig;
  #discovered: Discovered | null = null;
  #fault = "";
  #askAgainAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(config: OidcConfig) {
    this.config = config;
  }

  /** Throws `IssuerUnreachable` only if the provider has never answered. */
  async discover(): Promise<Discovered> {
    if (Date.now() >= this.#askAgainAt) await this.#refresh();
    if (this.#discovered) return this.#discovered;
    throw new IssuerUnreachable(this.#fault);
  }

  async #refresh(): Promise<void> {
    const url = `${this.config.issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;
    // A Worker request cannot await another request's fetch, so concurrent requests use the last result.
    if (this.#discovered) this.#askAgainAt = Date.now() + MAX_AGE_MS;
    try {
      const metadata = await fetchMetadata(url, this.config);
      const kept = this.#discovered?.metadata.jwks_uri === metadata.jwks_uri ? this.#discovered.keys : null;
      this.#discovered = { metadata, keys: kept ?? publishedKeys(new URL(metadata.jwks_uri)) };
    } catch (error) {
      this.#fault = `${url} ${error instanceof IssuerUnreachable ? error.message : "does not answer"}`;
      isolateLog()("warn", "issuer_away", { url, error: String(error) });
    }
    this.#askAgainAt = Date.now() + (this.#discovered ? MAX_AGE_MS : FIRST_RETRY_MS);
  }
}

async function fetchMetadata(url: string, config: OidcConfig): Promise<ProviderMetadata> {
  const response = await fetchBounded(url, { redirect: "manual", signal: AbortSignal.timeout(FETCH_TIMEOUT_MS) });
  if (response.status !== 200) throw new IssuerUnreachable(`answers with HTTP ${response.status}`);
  const { data } = metadataSchema.safeParse(await response.json().catch(() => null));
  if (!data) throw new IssuerUnreachable("does not describe a provider with https endpoints");
  if (!isIssuer(data.issuer, config))
    throw new IssuerUnreachable(`names the issuer ${data.issuer}, which differs from oidc.issuer`);
  return data;
}
