/** Helpers for OpenAPI route definitions. */
import { type OpenAPIHono, z } from "@hono/zod-openapi";

export const problemSchema = z
  .looseObject({
    type: z.string().openapi({ example: "urn:mpreg:problem:cluster_unknown" }),
    title: z.string(),
    status: z.int(),
    detail: z.string(),
    code: z
      .string()
      .openapi({ description: "Stable error code, as listed in docs/reference/ERRORS.md", example: "cluster_unknown" }),
    errors: z.array(z.object({ path: z.string(), message: z.string() })).optional(),
  })
  .openapi("Problem");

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
  registry.registerComponent("securitySchemes", BEARER, {
    ...jwt,
    description: "A user token with at least the listed role. It may be sent in x-mpreg-authorization instead",
  });
  registry.registerComponent("securitySchemes", "peer", {
    ...jwt,
    description: "A short-lived token that authenticates a hub",
  });
}

export const idempotencyHeader = z.object({
  "idempotency-key": z
    .string()
    .min(1)
    .max(128)
    .optional()
    .openapi({
      description:
        "A retry with the same key returns the first result and is not applied again, even after a hub crash. " +
        "Keys are kept for 24 hours, up to 1000 per hub for clusters and eventual keys, and up to 8192 per group for consensus writes. For test messages they are kept until the hub restarts",
    }),
});
