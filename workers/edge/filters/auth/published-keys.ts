/**
 * Fetches and caches an issuer's JWKS (RFC 7517). While the issuer is unreachable, the cached keys stay valid and
 * fetches are rate-limited.
 */
import { createLocalJWKSet, createRemoteJWKSet, customFetch, errors, type JWTVerifyGetKey } from "jose";
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import { cloudflareRefusal } from "../../../../lib/http/cloudflare-refusal.ts";
import { USER_AGENT } from "../../../../lib/version.ts";
import { isolateLog } from "../../../base/telemetry/index.ts";

export const FETCH_TIMEOUT_MS: DurationMs = 3_000;
/** Cache lifetime, which bounds how long a withdrawn key stays valid. */
const MAX_AGE_MS: DurationMs = 600_000;
/** Minimum time between fetches, so that unknown key ids or failures cannot flood the issuer. */
const COOL_DOWN_MS: DurationMs = 30_000;
/** Shorter retry delay while no keys are cached, because no token can be verified until then. */
export const FIRST_RETRY_MS: DurationMs = 1_000;
const MAX_BYTES = 262_144;

/** The message says what could not be fetched, and why. */
export class IssuerUnreachable extends Error {}

export function publishedKeys(url: URL): JWTVerifyGetKey {
  let askAgainAt: Millis = Number.NEGATIVE_INFINITY;
  const published = createRemoteJWKSet(url, {
    timeoutDuration: FETCH_TIMEOUT_MS,
    cacheMaxAge: MAX_AGE_MS,
    cooldownDuration: COOL_DOWN_MS,
    [customFetch]: fetchBounded,
  });
  return async (header, token) => {
    const last = published.jwks();
    const isKnown = published.fresh && last?.keys.some(({ kid }) => kid !== undefined && kid === header.kid);
    if (isKnown || Date.now() >= askAgainAt) {
      // A Worker request cannot await another request's fetch, so concurrent requests use the cached keys.
      if (last && !isKnown) askAgainAt = Date.now() + FETCH_TIMEOUT_MS;
      try {
        const key = await published(header, token);
        if (!isKnown) askAgainAt = Number.NEGATIVE_INFINITY;
        return key;
      } catch (error) {
        if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWKSMultipleMatchingKeys) {
          askAgainAt = Number.NEGATIVE_INFINITY;
          throw error;
        }
        askAgainAt = Date.now() + (last ? COOL_DOWN_MS : FIRST_RETRY_MS);
        isolateLog()("warn", "issuer_away", { url: url.href, error: String(error) });
      }
    }
    if (last) return createLocalJWKSet(last)(header, token);
    throw new IssuerUnreachable(`${url.host} sends no key set`);
  };
}

export async function fetchBounded(url: string, options: RequestInit): Promise<Response> {
  const headers = new Headers(options.headers);
  headers.set("user-agent", USER_AGENT);
  const response = await fetch(url, { ...options, headers });
  const bytes = await response.arrayBuffer();
  if (bytes.byteLength > MAX_BYTES) throw new Error(`the issuer's answer is too large (${bytes.byteLength} bytes)`);
  const refusal = response.ok ? null : cloudflareRefusal(response, new TextDecoder().decode(bytes));
  if (refusal) throw new Error(`the request to the issuer got ${refusal}`);
  return new Response(bytes, { status: response.status });
}
