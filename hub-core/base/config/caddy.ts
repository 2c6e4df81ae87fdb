/** The section of a node file that lets the node run Caddy. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";
import { pemFile, port } from "./value-schemas.ts";

export const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";

export const caddySection = z.strictObject({
  enabled: z
    .boolean()
    .optional()
    .describe("Whether the node [runs Caddy](../sites/OWN-SITES.md#the-nodes-caddy) for its sites. It needs `mesh`."),
  http_port: port
    .optional()
    .describe(
      "Caddy's port for http, on all addresses. The certificate authority must be able to reach this port at the public port 80.",
    ),
  https_port: port.optional().describe("Caddy's TCP and UDP port for https."),
  email: asName(z.email()).optional().describe("The contact address for your account at the certificate authority."),
  acme_directory: asName(z.url({ protocol: /^https$/ }), "url")
    .optional()
    .describe("The certificate authority, whose terms you accept by using it. Also `MPREG_ACME_DIRECTORY`."),
  acme_root: pemFile
    .optional()
    .describe(
      "The root certificates of a private authority. The node trusts them when it calls `acme_directory`, and in checks from outside. Also `MPREG_ACME_ROOT`.",
    ),
  certificates: z
    .array(
      z.strictObject({
        cert_file: pemFile.describe(
          "A certificate of your own, with its chain. The node orders no certificate for the hosts that this one covers.",
        ),
        key_file: pemFile.describe(
          "The certificate's private key. Changes to the certificate and the key apply without a restart.",
        ),
      }),
    )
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
