/** Helpers for OpenAPI route definitions. */
import { type OpenAPIHono, z } from "@hono/zod-openapi";
import { problemSchema } from "./problem.ts";

const problemContent = { "application/problem+json": { schema: problemSchema } } as const;

export const problems = {
  // Not "4XX", from which some client generators produce invalid code.
  400: { description: "The request is invalid. `code` names the reason.", content: problemContent },
  default: { description: "The request failed. `code` names the reason.", content: problemContent },
} as const;

export function json<S extends z.ZodType>(schema: S, description: string) {
  return { description, content: { "application/json": { schema } } } as const;
}

/** A required JSON request body. */
export function body<S extends z.ZodType>(schema: S) {
  return { required: true, content: { "application/json": { schema } } } as const;
}

const BEARER = "bearer";

export function registerSecurity({ openAPIRegistry: registry }: Pick<OpenAPIHono, "openAPIRegistry">): void {
  const jwt = { type: "http", scheme: "bearer", bearerFormat: "JWT" } as const;
  registry.registerComponent("securitySchemes", BEARER, { ...jwt, description: "A user's token with the role named" });
  registry.registerComponent("securitySchemes", "peer", { ...jwt, description: "A hub's short-lived proof of itself" });
}

export const idempotencyHeader = z.object({
  "idempotency-key": z
    .string()
    .min(1)
    .max(128)
    .optional()
    .openapi({
      description:
        "A retry with the same key returns the first outcome and applies nothing twice, also after a crash of the hub that acted; " +
        "writes to clusters and to eventual keys for 24 hours and the newest 1000 keys of a hub, what a group agrees on for 24 hours and its newest 8192, test messages while the hub runs",
    }),
});
