/** Schema of a JSON Web Key Set (RFC 7517) with the public key types that can verify user tokens. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";
import { CURVES, EDWARDS_ALGORITHMS, RSA_ALGORITHMS } from "./key-algorithms.ts";

const base64url = asName(z.string()).regex(/^[A-Za-z0-9_-]+$/, "base64url (RFC 7517)");
const common = {
  kid: asName(z.string()).min(1).max(256).optional(),
  use: z.literal("sig").optional(),
  key_ops: z.array(asName(z.string()).max(32)).max(8).optional(),
};

/** 2048 bits in base64url (RFC 7518 §3.3). */
const LEAST_MODULUS = 342;

const rsa = z.object({
  ...common,
  kty: z.literal("RSA"),
  alg: z.enum(RSA_ALGORITHMS).optional(),
  n: base64url.min(LEAST_MODULUS, "the modulus of an RSA key of 2048 bits or more").max(1_400),
  e: base64url.max(16),
});
const edwards = z.object({
  ...common,
  kty: z.literal("OKP"),
  crv: z.literal("Ed25519"),
  alg: z.enum(EDWARDS_ALGORITHMS).optional(),
  x: base64url.length(43),
});
const elliptic = z.discriminatedUnion("crv", [onCurve("P-256"), onCurve("P-384"), onCurve("P-521")]);

function onCurve<Curve extends keyof typeof CURVES>(crv: Curve) {
  const { alg, length } = CURVES[crv];
  const x = base64url.length(length);
  const y = base64url.length(length);
  return z.object({ ...common, kty: z.literal("EC"), crv: z.literal(crv), alg: z.literal(alg).optional(), x, y });
}

/** Issuers often publish encryption keys in the same set as signing keys. */
function isForEncryption({ use, alg }: Readonly<Record<string, unknown>>): boolean {
  return use === "enc" || (use === undefined && /^(RSA-OAEP|RSA1_5|ECDH-ES)/.test(String(alg)));
}

/** Keeps only a key's public fields. Private and symmetric keys are rejected, because the file gets deployed. */
const key = z
  .looseObject({
    kid: asName(z.string()).optional(),
    use: asName(z.string()).optional(),
    alg: asName(z.string()).optional(),
  })
  .refine(
    (jwk) => !("d" in jwk || "k" in jwk),
    "a public key: this one is private or secret, so anyone who reads it can sign tokens. Generate a new key, and omit its fields d and k",
  )
  .transform((jwk) => (isForEncryption(jwk) ? null : jwk))
  .pipe(z.discriminatedUnion("kty", [rsa, edwards, elliptic]).nullable());

export const jwksSchema = z.strictObject({
  keys: z
    .array(key)
    .min(1)
    .max(16)
    .transform((keys) => keys.filter((each) => each !== null))
    .refine((keys) => keys.length > 0, "a key that signs tokens: all of these are for encryption"),
});
export type Jwks = z.infer<typeof jwksSchema>;
