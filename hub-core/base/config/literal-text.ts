/** Marks text in which every character counts. The reader removes no spaces or quotes from it, and accepts `{{ … }}`. */
import { z } from "zod";

type Literal = "with variables" | "without variables";

const LITERALS = z.registry<{ readonly kind: Literal }>();

export function literal<S extends z.ZodString>(schema: S, kind: Literal): S {
  LITERALS.add<z.ZodString>(schema, { kind });
  return schema;
}

export function literalKind(schema: z.core.$ZodType | undefined): Literal | null {
  return (schema && LITERALS.get(schema)?.kind) ?? null;
}
