/** Tells the tokens for this federation from those that the same issuer signs for other applications. */

type Claims = Readonly<Record<string, unknown>>;

/** The federation's name in tokens if its file sets no `audience`. */
export const DEFAULT_AUDIENCE = "mpreg";

/** The applications for which a token was issued. Some providers' access tokens name only the client that asked. */
function audiencesOf({ aud, azp, client_id }: Claims): unknown[] {
  const audiences = [aud ?? []].flat();
  return audiences.length > 0 ? audiences : [azp ?? client_id ?? []].flat();
}

/** A token that names any application must name this one (RFC 7519 §4.1.3). With an `audience`, every token must. */
export function isForAudience(claims: Claims, audience: string | null): boolean {
  const named = audiencesOf(claims);
  return named.includes(audience ?? DEFAULT_AUDIENCE) || (audience === null && named.length === 0);
}
