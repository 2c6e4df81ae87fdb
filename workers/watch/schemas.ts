import { z } from "@hono/zod-openapi";
import { prefixSchema, scopeSchema } from "../state/index.ts";
import { KINDS, type Kind, parsePosition } from "./position.ts";

const isKind = (word: string): word is Kind => KINDS.some((kind) => kind === word);

const kinds = z
  .string()
  .refine((text) => text.split(",").every(isKind), {
    error: `of ${KINDS.join(", ")}, with commas between`,
    abort: true,
  })
  .transform((text) => [...new Set(text.split(","))].filter(isKind))
  .openapi({
    type: "string",
    description: "Of hubs, clusters and state, with commas between",
    example: "hubs,clusters",
  });

export const watchQuerySchema = z
  .object({
    kinds,
    prefix: prefixSchema.openapi({ description: "Of strong keys" }),
    scope: scopeSchema,
    since: z.string().max(200).optional().openapi({
      description:
        "Changes after it: the id of an event, or a revision or version that an answer told; from now on when not given. Of hubs and clusters, 0 begins with all there is",
      example: "0",
    }),
  })
  .superRefine(({ kinds, since }, context) => {
    if (since === undefined || parsePosition(since, kinds)) return;
    context.addIssue({ code: "custom", path: ["since"], message: expectedPosition(kinds) });
  });

export const watchHeadersSchema = z.object({
  "last-event-id": z.string().max(200).optional().openapi({
    description: "The id of the last event that was seen: wins over since",
  }),
});

/** Describes the format that `parsePosition` accepts, for error messages. */
export function expectedPosition(kinds: readonly Kind[]): string {
  const parts = [
    ...(kinds.includes("state") ? ["a revision"] : []),
    ...(kinds.some((kind) => kind !== "state") ? ["a catalog's version"] : []),
  ];
  return `${parts.join(", a comma and ")}, as the id of an event of ${kinds.join(",")} says it`;
}
