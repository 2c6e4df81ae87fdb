/**
 * The certificates between nodes. Their authority is derived from the signing secret, so there is nothing to distribute,
 * and a change of the secret voids all earlier certificates.
 */
import { createECDH, createHash, createHmac, KeyObject, webcrypto } from "node:crypto";
import { isIP } from "node:net";

export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

interface Authority {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
/**
 * No clock can be outside these dates (RFC 5280 §4.1.2.5). An expiry would protect nothing, because a node's private key
 * is never without the secret that makes new certificates.
 */
const ALWAYS = { notBefore: new Date(0), notAfter: new Date("9999-12-31T23:59:59Z") };

/** The certificate to trust, as PEM. Two results for one secret differ in their bytes, and are interchangeable. */
export async function authorityOf(secret: string): Promise<string> {
  const x509 = await library();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...(await derived(secret)),
    ...ALWAYS,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ],
  });
  return `${certificate.toString("pem")}\n`;
}

/** A new key and its certificate. `address` is a name or an IP address without brackets. */
export async function certificateFor(address: string, secret: string): Promise<KeyPair> {
  const x509 = await library();
  const authority = await derived(secret);
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.create({
    ...ALWAYS,
    subject: "CN=MPREG node",
    issuer: authority.name,
    publicKey,
    signingKey: authority.keys.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.SubjectAlternativeNameExtension([{ type: isIP(address) ? "ip" : "dns", value: address }]),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
    ],
  });
  const key = KeyObject.from(privateKey).export({ type: "pkcs8", format: "pem" }).toString();
  return { cert: `${certificate.toString("pem")}\n`, key };
}

async function derived(secret: string): Promise<Authority> {
  const scalar = createHmac("sha256", secret.trim()).update("mpreg authority").digest();
  // A private key must be below the order of the curve.
  scalar.writeUInt8(scalar.readUInt8() >> 1);
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(scalar);
  const point = curve.getPublicKey();
  const jwk = { kty: "EC", crv: "P-256", x: point.toString("base64url", 1, 33), y: point.toString("base64url", 33) };
  const [publicKey, privateKey] = await Promise.all([
    webcrypto.subtle.importKey("jwk", jwk, ALGORITHM, true, ["verify"]),
    webcrypto.subtle.importKey("jwk", { ...jwk, d: scalar.toString("base64url") }, ALGORITHM, false, ["sign"]),
  ]);
  // Two authorities are trusted during a change of the secret, and TLS finds the issuer by its name.
  const name = `CN=MPREG ${createHash("sha256").update(point).digest("hex").slice(0, 16)}`;
  return { name, keys: { publicKey, privateKey } };
}

/** Most commands and nodes never need it. It fails to load without the polyfill. */
async function library(): Promise<typeof import("@peculiar/x509")> {
  await import("reflect-metadata");
  return import("@peculiar/x509");
}
