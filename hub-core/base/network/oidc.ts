/** Recognises the tokens that the company's identity provider issues for this federation. */

export interface OidcConfig {
  readonly issuer: string;
  readonly clientId: string;
  /** The `aud` of access tokens that programs get for this federation. */
  readonly audience: string | null;
  readonly scopes: readonly string[];
}

/** Some providers' issuers end in a slash, which people leave out or add. */
export function isIssuer(iss: unknown, { issuer }: OidcConfig): boolean {
  return typeof iss === "string" && iss.replace(/\/$/, "") === issuer.replace(/\/$/, "");
}

/** Keycloak's access tokens name the client only in `azp`. */
export function isForFederation({ aud, azp }: Readonly<Record<string, unknown>>, oidc: OidcConfig): boolean {
  const audiences = [aud].flat();
  if (oidc.audience !== null && audiences.includes(oidc.audience)) return true;
  return audiences.includes(oidc.clientId) || azp === oidc.clientId;
}
