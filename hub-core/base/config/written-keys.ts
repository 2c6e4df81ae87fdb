/** Normalizes the signing keys in `security.authentication`. */

interface Authentication {
  readonly previous_secret_keys?: unknown;
  readonly jwks?: unknown;
}

/**
 * Returns `file` with its signing keys normalized. `earlier` holds secrets as the first release parsed them, by path.
 * They are added as previous keys, because existing tokens and hubs that are not updated yet still use them.
 */
export function withNormalizedKeys(file: unknown, earlier: ReadonlyMap<string, string>): unknown {
  const { security, ...rest } = (file ?? {}) as { readonly security?: { readonly authentication?: Authentication } };
  const written = security?.authentication;
  if (typeof written !== "object" || written === null) return file;
  const { previous_secret_keys: previous = [], jwks } = written;
  const keys = [...earlier].filter(([path]) => path.startsWith("security.authentication.")).map(([, key]) => key);
  const authentication = {
    ...written,
    ...(keys.length > 0 && Array.isArray(previous) && { previous_secret_keys: [...previous, ...keys] }),
    ...(jwks !== undefined && { jwks: keySet(jwks) }),
  };
  return { ...rest, security: { ...security, authentication } };
}

/** Accepts a single key or a list of keys in place of a key set. */
function keySet(jwks: unknown): unknown {
  if (Array.isArray(jwks)) return { keys: jwks };
  return typeof jwks === "object" && jwks !== null && "kty" in jwks ? { keys: [jwks] } : jwks;
}
