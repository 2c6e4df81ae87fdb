import { z } from "@hono/zod-openapi";
import { idSchema } from "../../filters/http/index.ts";
import { prefixSchema, scopeSchema } from "../keys/state/index.ts";
import { KINDS, type Kind, parsePosition } from "./position.ts";

const isKind = (word: string): word is Kind => KINDS.some((kind) => kind === word);

const kinds = z
  .string()
  .refine((text) => text.split(",").every(isKind), {
    error: `expected a comma-separated list of ${KINDS.join(", ")}`,
    abort: true,
  })
  .transform((text) => [...new Set(text.split(","))].filter(isKind))
  .openapi({
    type: "string",
    description: "A comma-separated list of `hubs`, `clusters` and `state`",
    example: "hubs,clusters",
  });

export const watchQuerySchema = z
  .object({
    kinds,
    service: idSchema.optional().openapi({
      description: "Only clusters that offer this service. A cluster that stops offering it appears as deleted",
    }),
    prefix: prefixSchema.openapi({ description: "Only strong keys with this prefix" }),
    scope: scopeSchema,
    status: z.enum(["0", "1"]).optional().openapi({
      description:
        "1 adds `status` events, which say whether the stream is current. Without them, a watch of keys alone fails with 503 `no_quorum` in a region that is cut off",
    }),
    since: z.string().max(200).optional().openapi({
      description:
        "Start after this event id, revision or catalog version. Default: now. For hubs and clusters, 0 starts with a full snapshot",
      example: "0",
    }),
  })
  .superRefine(({ kinds, service, since }, context) => {
    if (service !== undefined && !kinds.includes("clusters"))
      context.addIssue({ code: "custom", path: ["service"], message: "selects clusters, so add clusters to kinds" });
    if (since === undefined || parsePosition(since, kinds)) return;
    context.addIssue({ code: "custom", path: ["since"], message: expectedPosition(kinds) });
  });

export const watchHeadersSchema = z.object({
  "last-event-id": z.string().max(200).optional().openapi({
    description: "The id of the last received event. It overrides `since`",
  }),
});

/** Describes the format that `parsePosition` accepts, for error messages. */
export function expectedPosition(kinds: readonly Kind[]): string {
  const parts = [
    ...(kinds.includes("state") ? ["a revision"] : []),
    ...(kinds.some((kind) => kind !== "state") ? ["a catalog's version"] : []),
  ];
  return `expected ${parts.join(", a comma and ")}, as in the event ids of kinds=${kinds.join(",")}`;
}
