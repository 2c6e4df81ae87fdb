/** The token of an `Authorization: Bearer …` header; null when there is none. */
export function bearerToken(authorization: string | null | undefined): string | null {
  return authorization?.match(/^Bearer +(\S+)$/i)?.[1] ?? null;
}

/** Carries MPREG's token, so that `authorization` is free for a proxied service. */
export const TOKEN_HEADER = "x-mpreg-authorization";

/** The value of the header that identifies the caller to MPREG. */
export function credentialOf(request: { header(name: string): string | undefined }): string | undefined {
  return request.header(TOKEN_HEADER) ?? request.header("authorization");
}
