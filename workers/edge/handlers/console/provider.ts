/** Describes the identity provider to the console, which signs in as a public client. Nothing here is a secret. */
import type { Context } from "hono";
import { IssuerUnreachable, type ProviderMetadata } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { sendProblem } from "../../filters/http/index.ts";

export interface ProviderDescription {
  readonly server: ProviderMetadata;
  readonly client_id: string;
  readonly scopes: readonly string[];
}

/** Answers `null` if no provider is configured. */
export async function describeProvider(c: Context<EdgeEnv>): Promise<Response> {
  const { provider } = c.env.tokenKeys;
  if (!provider) return c.json(null);
  try {
    const { metadata } = await provider.discover();
    const { clientId, scopes } = provider.config;
    const description: ProviderDescription = { server: metadata, client_id: clientId, scopes };
    return c.json(description, 200, { "cache-control": "no-cache" });
  } catch (error) {
    if (!(error instanceof IssuerUnreachable)) throw error;
    const detail = `the identity provider is not available, because ${error.message}`;
    return sendProblem(c, { status: 503, code: "issuer_unreachable", detail });
  }
}

/** The origin of the provider's token endpoint. The console must also load while the provider is down. */
export async function tokenOrigin(c: Context<EdgeEnv>): Promise<string | null> {
  const { provider } = c.env.tokenKeys;
  const discovered = await provider?.discover().catch(() => null);
  return provider && new URL(discovered?.metadata.token_endpoint ?? provider.config.issuer).origin;
}
