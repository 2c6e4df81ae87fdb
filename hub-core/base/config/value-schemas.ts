/** Schemas of values that several keys or several files accept. */
import { z } from "zod";
import { asName, asSecret } from "../input/text-fields.ts";
import { LEAST_KEY_LENGTH } from "./hub-config.ts";

export const port = z.int().min(1).max(65_535);
export const identifier = asName(z.string())
  .min(1)
  .max(128)
  .regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/, "letters, digits, '.', '_' and '-', starting with a letter or a digit");
export const coordinates = z.strictObject({
  latitude: z.number().min(-90).max(90),
  longitude: z.number().min(-180).max(180),
});

export const ipAddress = asName(z.string()).refine(
  (text) => z.ipv4().or(z.ipv6()).safeParse(text).success,
  "an IP address",
);

export const pemFile = asName(z.string()).min(1).max(4_096);

/** RFC 7518 §3.2 requires 32 bytes for HS256. Shorter keys are accepted for compatibility. */
export const secretKey = asSecret(z.string(), "secret").min(LEAST_KEY_LENGTH).max(4_096);
