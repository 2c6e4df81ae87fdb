/** Reads and checks the PEM files of a node, and notices when they are renewed. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { dirname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { TlsFiles } from "../../../hub-core/base/config/index.ts";
import { readText, UnusablePath } from "../../../infra/base/runtime/files.ts";
import { pause } from "../../../lib/waits.ts";
import type { TopicLog } from "./node-log.ts";

/** A node's certificate, private key and trusted authorities, as PEM text. */
export interface Certificates {
  readonly keyPair: { readonly cert: string; readonly key: string } | null;
  readonly authorities: readonly string[];
}

/** Reads the node's TLS files. Paths are relative to the node file. Throws `UnusablePath`. */
export async function readCertificates(tls: TlsFiles, nodeFile: string): Promise<Certificates> {
  const { keyPair } = tls;
  return {
    keyPair: keyPair && (await readKeyPair(beside(nodeFile, keyPair.cert), beside(nodeFile, keyPair.key))),
    authorities: await readAuthorities(tls, nodeFile),
  };
}

export async function readAuthorities({ ca }: TlsFiles, nodeFile: string): Promise<readonly string[]> {
  return ca === null ? [] : (await readChain("security.ca_file", beside(nodeFile, ca))).map(String);
}

export const beside = (nodeFile: string, file: string): string => resolve(dirname(nodeFile), file);

export async function readKeyPair(
  certFile: string,
  keyFile: string,
  section = "security",
): Promise<NonNullable<Certificates["keyPair"]>> {
  const chain = await readChain(`${section}.cert_file`, certFile);
  const key = await readKey(keyFile, section);
  const [own] = chain;
  if (!own.checkPrivateKey(key))
    throw unusable(`${section}.key_file`, `${keyFile} is not the key of the first certificate in ${certFile}`);
  if (Date.parse(own.validTo) < Date.now())
    throw unusable(`${section}.cert_file`, `${certFile} expired on ${own.validTo}. Renew it`);
  if (Date.parse(own.validFrom) > Date.now())
    throw unusable(`${section}.cert_file`, `${certFile} is not valid before ${own.validFrom}. Check the clock`);
  return { cert: chain.join(""), key: key.export({ type: "pkcs8", format: "pem" }).toString() };
}

export async function readChain(setting: string, file: string): Promise<[X509Certificate, ...X509Certificate[]]> {
  const [first = "", ...others] = (await readPem(setting, file)).split(/(?=-----BEGIN )/).filter(isCertificate);
  try {
    return [new X509Certificate(first), ...others.map((block) => new X509Certificate(block))];
  } catch {
    throw unusable(setting, `${file} must contain complete certificates in PEM format`);
  }
}

const isCertificate = (block: string): boolean => block.startsWith("-----BEGIN CERTIFICATE-----");

async function readKey(file: string, section: string): Promise<KeyObject> {
  const text = await readPem(`${section}.key_file`, file);
  try {
    return createPrivateKey(text);
  } catch {
    throw unusable(`${section}.key_file`, `${file} must contain a private key in PEM format, without a passphrase`);
  }
}

function readPem(setting: string, file: string): Promise<string> {
  return readText(file).catch((error: Error) => {
    throw unusable(setting, error.message);
  });
}

function unusable(setting: string, reason: string): UnusablePath {
  return new UnusablePath(`${setting}: ${reason}`);
}

/** A certificate for another name is only a warning, because a proxy at the advertised address may have its own. */
export function logCertificate(cert: string, address: string, log: TopicLog): void {
  const own = new X509Certificate(cert);
  const host = new URL(address).hostname.replace(/^\[|\]$/g, "");
  const names = own.subjectAltName ?? own.subject;
  log("info", `serving the certificate for ${names}, valid until ${new Date(own.validTo).toISOString()}`);
  if ((isIP(host) ? own.checkIP(host) : own.checkHost(host)) === undefined)
    log(
      "warn",
      `the certificate is not valid for ${host}, so other hubs cannot connect to ${address}. Set network.advertise_url to one of its names`,
    );
}

interface Watch {
  readonly read: () => Promise<Certificates>;
  readonly everyMs: number;
  readonly log: TopicLog;
  readonly signal: AbortSignal;
}

/**
 * Resolves when the files are valid and differ from `current`, or with null at the signal. It polls, because certbot and Kubernetes
 * replace symbolic links, which a watch on the file misses. A change counts when it is read twice, because the files are not written together.
 */
export async function renewal(
  current: Certificates,
  { read, everyMs, log, signal }: Watch,
): Promise<Certificates | null> {
  let previous: Certificates | string = current;
  let reported: string | null = null;
  while (await pause(everyMs, signal)) {
    const found = await read().catch((error: Error) => error.message);
    const isStable = isDeepStrictEqual(found, previous);
    previous = found;
    if (!isStable || found === reported) continue;
    reported = typeof found === "string" ? found : null;
    if (typeof found === "string") log("error", `${found}. The node keeps the certificates that it has`);
    else if (!isDeepStrictEqual(found, current)) return found;
  }
  return null;
}
