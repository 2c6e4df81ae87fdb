const encoder = new TextEncoder();

/** HMAC-SHA-256 (RFC 2104), in base64url without padding. `key` must not be empty. */
export async function hmac(key: string, message: string): Promise<string> {
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const imported = await crypto.subtle.importKey("raw", encoder.encode(key), algorithm, false, ["sign"]);
  const bytes = new Uint8Array(await crypto.subtle.sign("HMAC", imported, encoder.encode(message)));
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}
