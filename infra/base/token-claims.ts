/** Reads a token without verifying it, which only an edge can do. */
import { decodeJwt, type JWTPayload } from "jose";

/** Null for a malformed token. */
export function claimsOf(token: string): JWTPayload | null {
  try {
    return decodeJwt(token);
  } catch {
    return null;
  }
}
