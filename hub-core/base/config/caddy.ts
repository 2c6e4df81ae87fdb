/** The section of a node file that lets the node run Caddy. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";
import { pemFile, port } from "./value-schemas.ts";

export const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";

export const caddySection = z.strictObject({
  enabled: z.boolean().optional(),
  http_port: port.optional(),
  https_port: port.optional(),
  email: asName(z.email()).optional(),
  acme_directory: asName(z.url({ protocol: /^https$/ }), "url").optional(),
  acme_root: pemFile.optional(),
  certificates: z
    .array(z.strictObject({ cert_file: pemFile, key_file: pemFile }))
    .max(64)
    .optional(),
});

export interface CaddySettings {
  readonly httpPort: number;
  readonly httpsPort: number;
  readonly trustedProxies: readonly string[];
  readonly email: string | null;
  readonly acmeDirectory: string;
  readonly acmeRoot: string | null;
  readonly certificates: readonly { readonly cert: string; readonly key: string }[];
}

export function resolveCaddy(
  input: z.infer<typeof caddySection> | undefined,
  trustedProxies: readonly string[] = [],
): CaddySettings | null {
  if (!input?.enabled) return null;
  return {
    httpPort: input.http_port ?? 80,
    httpsPort: input.https_port ?? 443,
    trustedProxies,
    email: input.email ?? null,
    // Caddy would read braces as a placeholder.
    acmeDirectory: input.acme_directory?.replace(/[{}]/g, encodeURIComponent) ?? LETS_ENCRYPT,
    acmeRoot: input.acme_root ?? null,
    certificates: (input.certificates ?? []).map(({ cert_file: cert, key_file: key }) => ({ cert, key })),
  };
}
