/** Certificates for services on 127.0.0.1, made by openssl. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface Certificate {
  readonly key: string;
  readonly cert: string;
}

const HERE = "IP:127.0.0.1,DNS:localhost";

export class CertificateAuthority {
  /** Path of the CA's certificate. */
  readonly file: string;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.#openssl(
      "req",
      "-x509",
      ...newKey("authority"),
      "-out",
      "authority.crt",
      "-days",
      "2",
      "-subj",
      "/CN=authority",
    );
    this.file = join(directory, "authority.crt");
  }

  /** `days`: how long it is valid; −1 for one that has expired. */
  issue(name: string, { names = HERE, days = 2 } = {}): Certificate {
    writeFileSync(join(this.#directory, `${name}.ext`), `subjectAltName=${names}\n`);
    this.#openssl("req", ...newKey(name), "-out", `${name}.csr`, "-subj", `/CN=${name}`);
    const by = ["-CA", "authority.crt", "-CAkey", "authority.key", "-CAcreateserial", "-extfile", `${name}.ext`];
    this.#openssl("x509", "-req", "-in", `${name}.csr`, "-out", `${name}.crt`, "-days", String(days), ...by);
    return { key: this.#read(`${name}.key`), cert: this.#read(`${name}.crt`) };
  }

  selfSigned(): Certificate {
    const names = ["-subj", "/CN=localhost", "-addext", `subjectAltName=${HERE}`];
    this.#openssl("req", "-x509", ...newKey("self"), "-out", "self.crt", "-days", "2", ...names);
    return { key: this.#read("self.key"), cert: this.#read("self.crt") };
  }

  #openssl(...parameters: string[]): void {
    execFileSync("openssl", parameters, { cwd: this.#directory, stdio: "pipe" });
  }

  #read(file: string): string {
    return readFileSync(join(this.#directory, file), "utf8");
  }
}

function newKey(name: string): string[] {
  return ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", `${name}.key`];
}
