/**
 * Cloudflare gives a Worker `Accept-Encoding: br, gzip`, whatever the visitor has sent, and decodes the response afterwards.
 * Nobody can decode a range of a compressed file, so the service may use only the codings that the visitor accepts too.
 */
export function limitCodings(headers: Headers, { cf }: { readonly cf?: unknown }): void {
  const theirs = (cf as { readonly clientAcceptEncoding?: string | null } | undefined)?.clientAcceptEncoding;
  const given = headers.get("accept-encoding");
  if (theirs == null || given === null) return;
  const accepted = theirs.toLowerCase().replace(/[^,]*q=0[.0 ]*(,|$)/g, "");
  headers.set(
    "accept-encoding",
    given
      .match(/br|gzip/g)
      ?.filter((coding) => accepted.includes(coding))
      .join(", ") || "identity",
  );
}

/**
 * Cloudflare asks a server without TLS for gzip even if the request excludes it, and does not decode a range.
 * Without `Vary`, the file exists only in that coding, and its clients expect ranges of the stored bytes.
 */
export function isUndecodableRange({ status, headers }: Response, asked: Headers): boolean {
  return (
    status === 206 &&
    asked.has("range") &&
    headers.get("content-encoding") === "gzip" &&
    /accept-encoding/i.test(headers.get("vary") ?? "") &&
    !/gzip/i.test(asked.get("accept-encoding") ?? "")
  );
}
