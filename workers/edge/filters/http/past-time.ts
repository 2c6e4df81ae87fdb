/** The query parameter for a time in the past. */
import { z } from "@hono/zod-openapi";
import { factorOf } from "../../../../hub-core/base/config/units.ts";
import type { Millis } from "../../../../hub-core/base/types.ts";

const isoSchema = z.iso.datetime({ offset: true });

/** Accepts a time in ISO 8601, or how long ago it was. */
export const pastTimeSchema = (description: string) =>
  z
    .string()
    .transform((text, ctx) => {
      const at = timeOf(text.trim(), Date.now());
      if (at === null) ctx.addIssue("expected a time such as 2026-05-01T12:00:00Z, or how long ago: 30m, 12h, 7d");
      return at ?? z.NEVER;
    })
    .optional()
    .openapi({ type: "string", description });

function timeOf(text: string, now: Millis): Millis | null {
  const [, amount, unit = ""] = /^(\d{1,9}) ?([a-z]+)$/.exec(text.toLowerCase()) ?? [];
  const factor = amount === undefined ? null : factorOf(unit, "milliseconds");
  if (Number.isFinite(factor)) return Math.max(0, now - Number(amount) * (factor as number));
  // A plus sign that was not escaped arrives as a space.
  const written = text.replace(/ (?=\d\d:\d\d$)/, "+");
  return isoSchema.safeParse(written).success ? Math.max(0, Date.parse(written)) : null;
}
