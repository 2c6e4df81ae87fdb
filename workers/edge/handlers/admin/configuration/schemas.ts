/** Request and response schemas for the runtime configuration. */
import { z } from "@hono/zod-openapi";
import { hotSettings } from "../../../../../hub-core/base/config/index.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";

// Rebuilt from its shape, because the bundle creates the core's schemas before zod gains `.openapi()`.
export const agreedSchema = z.strictObject(hotSettings.shape).openapi("AgreedConfig", {
  description:
    "Settings that can change at run time, in the format of the configuration file. Omitted settings take their value from the file.",
});

export const configSchema = z
  .looseObject({
    hub_id: z.string(),
    effective: z.looseObject({}).openapi({ description: "The settings in effect, without secrets" }),
    agreed: z
      .looseObject({})
      .openapi({ description: "The runtime overrides, which take precedence over the configuration file" }),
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
