/**
 * The shared secret of a federation's edges and hubs (HS256, RFC 7519), plus the previous one during a rotation. Tokens
 * are signed with every key and accepted if any signature matches, so hubs can switch keys in any order.
 */
import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify, type SignJWT } from "jose";

/** "~" is legal in a bearer token (RFC 9110 §11.2) but never occurs in a JWT, so it can separate two JWTs. */
const SEPARATOR = "~";
/** Maximum number of signing keys: the current and the previous key, each with and without surrounding white space. */
const MAX_KEYS = 4;

export class FederationKeys {
  readonly #keys: readonly Uint8Array[];

  /** `keys` are ordered newest first. Without a key, no token can be signed or verified. */
  constructor(keys: readonly string[]) {
    this.#keys = keys.slice(0, MAX_KEYS).map((key) => new TextEncoder().encode(key));
  }

  get size(): number {
    return this.#keys.length;
  }

  async sign(token: SignJWT): Promise<string> {
    return (await Promise.all(this.#keys.map((key) => token.sign(key)))).join(SEPARATOR);
  }

  /** Throws a `JOSEError`. If any signature is valid, the error describes the invalid claim. */
  async verify(signed: string, rules: Omit<JWTVerifyOptions, "algorithms">): Promise<JWTPayload> {
    let fault: unknown = new errors.JWSSignatureVerificationFailed();
    for (const token of signed.split(SEPARATOR, MAX_KEYS)) {
      for (const key of this.#keys) {
        try {
          return (await jwtVerify(token, key, { ...rules, algorithms: ["HS256"] })).payload;
        } catch (error) {
          if (!(error instanceof errors.JOSEError)) throw error;
          if (error instanceof errors.JWTExpired || error instanceof errors.JWTClaimValidationFailed) fault = error;
        }
      }
    }
    throw fault;
  }
}
