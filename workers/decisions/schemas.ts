/** Request and response schemas for the runtime configuration. */
import { z } from "@hono/zod-openapi";
import { hotSettings } from "../../hub-core/config/index.ts";
import type { AnswerTo } from "../../hub-core/hub/index.ts";

// Rebuilt from its shape, because the bundle creates the core's schemas before zod gains `.openapi()`.
export const agreedSchema = z.strictObject(hotSettings.shape).openapi("AgreedConfig", {
  description:
    "The part that may change while hubs run, in the words of the configuration file. What is left out is as in the file.",
});

export const configSchema = z
  .looseObject({
    hub_id: z.string(),
    effective: z.looseObject({}).openapi({ description: "As the hub uses it now; no secret is among it" }),
    agreed: z
      .looseObject({})
      .openapi({ description: "What the federation has agreed on, over what the hub's file says" }),
  })
  .openapi("Config");

export type Decided = AnswerTo<"proposal-get"> & { readonly state: "pending" | "committed" };

export const decidedSchema = z
  .looseObject({
    proposal_id: z.string(),
    state: z.enum(["pending", "committed"]),
    votes: z.array(z.looseObject({ hub_id: z.string(), vote: z.enum(["yes", "no"]) })),
  })
  .openapi("Decided");
