/** Keys that verify user tokens: shared secrets (HS256), and the public keys of an issuer and of an identity provider. */
import { createLocalJWKSet, type JSONWebKeySet, type JWTVerifyGetKey } from "jose";
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";
import { acceptedKeys } from "../../../../hub-core/base/input/shared-key.ts";
import { Provider } from "./provider.ts";
import { publishedKeys } from "./published-keys.ts";

export interface TokenKeys {
  /** Shared secrets: the current one first, then the previous ones. */
  readonly secrets: readonly Uint8Array[];
  /** Resolves the issuer's public keys. Null if no JWKS is configured. */
  readonly issuer: JWTVerifyGetKey | null;
  /** Null unless `oidc` is configured. */
  readonly provider: Provider | null;
}

export interface SecretBindings {
  readonly JWT_SECRET_KEY?: string;
  readonly JWT_SECRET_KEY_PREVIOUS?: string;
}

type KeySettings = Pick<SecurityConfig, "secretKey" | "previousSecretKeys" | "jwks" | "jwksUrl" | "oidc">;

/** Cached per isolate, because the JWKS cache and the verified-token cache are tied to the `TokenKeys` object. */
const known = new WeakMap<KeySettings, { readonly bound: string; readonly keys: TokenKeys }>();

/** A key in the configuration takes precedence over the `JWT_SECRET_KEY` secret. */
export function tokenKeysOf(security: KeySettings, bindings: SecretBindings): TokenKeys {
  const { JWT_SECRET_KEY: present = "", JWT_SECRET_KEY_PREVIOUS: previous = "" } = bindings;
  const bound = JSON.stringify([present, previous]);
  const cached = known.get(security);
  if (cached?.bound === bound) return cached.keys;
  // Each line is a key. So is the whole value, because a single key may contain line breaks.
  const before = [...security.previousSecretKeys, ...previous.split("\n"), previous];
  const secrets = new Set([security.secretKey ?? present, ...before].flatMap(acceptedKeys));
  const keys = {
    secrets: [...secrets].map((secret) => new TextEncoder().encode(secret)),
    issuer: issuerOf(security),
    provider: security.oidc && new Provider(security.oidc),
  };
  known.set(security, { bound, keys });
  return keys;
}

function issuerOf({ jwks, jwksUrl }: KeySettings): JWTVerifyGetKey | null {
  if (jwks) return createLocalJWKSet(jwks as JSONWebKeySet);
  return jwksUrl === null ? null : publishedKeys(new URL(jwksUrl));
}
