/** The certificate authorities that a service trusts for its own endpoints. */
import { z } from "zod";
import { asFreeText } from "../../base/input/text-fields.ts";

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]{64,}-----END CERTIFICATE-----/g;
const MAX_LENGTH = 16_384;

/** Viewers can read the value, so it must contain nothing else, such as a private key. */
export const authoritiesSchema = asFreeText(z.string())
  .max(MAX_LENGTH, `at most ${MAX_LENGTH} characters. Public authorities are trusted anyway`)
  .refine(
    (text) => text.trim() !== "" && text.replace(CERTIFICATE, "").trim() === "",
    "only certificates in PEM, each beginning with -----BEGIN CERTIFICATE-----",
  );

/** Leaves out keys and comments, and unifies line ends. */
export function certificatesIn(text: string): string {
  return (text.match(CERTIFICATE) ?? [])
    .map(
      (pem) =>
        `${pem
          .split("\n")
          .map((line) => line.trim())
          .join("\n")}\n`,
    )
    .join("");
}
