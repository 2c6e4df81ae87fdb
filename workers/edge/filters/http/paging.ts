/** The query parameters and fields that listings share. */
import { z } from "@hono/zod-openapi";

export const limitSchema = z
  .string()
  .regex(/^0*([1-9]\d{0,2}|1000)$/, "a whole number from 1 to 1000")
  .transform(Number)
  .default(100)
  .openapi({ type: "integer" });

/** An opaque cursor. The length limit leaves room for an encoded state key. */
export const cursorSchema = z
  .string()
  .min(1)
  .max(2_048)
  .optional()
  .openapi({ description: "The `next_cursor` of the previous page" });

export const syncedSchema = z.boolean().optional().openapi({
  description: "False if the hub lacks records since its start, so that the answer may be incomplete. Otherwise absent",
});
