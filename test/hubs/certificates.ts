/** Certificates for the servers of tests. They are made in Node, because the `openssl` of each system behaves differently. */
import "reflect-metadata";
import { KeyObject, webcrypto } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509CertificateGenerator,
} from "@peculiar/x509";

/** Both parts are PEM. */
export interface Certificate {
  readonly key: string;
  readonly cert: string;
}

interface Terms {
  /** Host names and IP addresses. The default is this machine. */
  readonly hosts?: readonly string[];
  readonly from?: number;
  /** The certificate expires this many days after `from`. Use -1 for one that has expired. */
  readonly days?: number;
}

interface Identity {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const DAY_MS = 86_400_000;

export class CertificateAuthority {
  /** Path of the CA's certificate. */
  readonly file: string;
  readonly #directory: string;
  readonly #identity: Identity;

  static async create(directory: string): Promise<CertificateAuthority> {
    const identity = await newIdentity("authority");
    const authority = new CertificateAuthority(directory, identity);
    await writeFile(authority.file, (await sign(identity, identity)).cert);
    return authority;
  }

  private constructor(directory: string, identity: Identity) {
    this.file = join(directory, "authority.crt");
    this.#directory = directory;
    this.#identity = identity;
  }

  /** Also writes `NAME.crt` and `NAME.key` into the authority's directory. */
  async issue(name: string, terms?: Terms): Promise<Certificate> {
    const certificate = await sign(await newIdentity(name), this.#identity, terms);
    await writeFile(join(this.#directory, `${name}.crt`), certificate.cert);
    await writeFile(join(this.#directory, `${name}.key`), certificate.key, { mode: 0o600 });
    return certificate;
  }
}

export async function selfSigned(terms?: Terms): Promise<Certificate> {
  const identity = await newIdentity(terms?.hosts?.[0] ?? "localhost");
  return sign(identity, identity, terms);
}

async function newIdentity(name: string): Promise<Identity> {
  return { name: `CN=${name}`, keys: await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]) };
}

async function sign(subject: Identity, issuer: Identity, terms: Terms = {}): Promise<Certificate> {
  const { hosts = ["127.0.0.1", "localhost"], from = Date.now(), days = 2 } = terms;
  const until = from + days * DAY_MS;
  const certificate = await X509CertificateGenerator.create({
    subject: subject.name,
    issuer: issuer.name,
    notBefore: new Date(Math.min(from, until)),
    notAfter: new Date(until),
    publicKey: subject.keys.publicKey,
    signingKey: issuer.keys.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new BasicConstraintsExtension(subject === issuer, undefined, true),
      new SubjectAlternativeNameExtension(hosts.map((value) => ({ type: isIP(value) ? "ip" : "dns", value }) as const)),
      // All authorities have the same name, so TLS needs these to find the issuer.
      await SubjectKeyIdentifierExtension.create(subject.keys.publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.keys.publicKey),
    ],
  });
  const key = KeyObject.from(subject.keys.privateKey).export({ type: "pkcs8", format: "pem" }).toString();
  return { key, cert: `${certificate.toString("pem")}\n` };
}
