/** `npm run check` verifies this file: it fails if a line after `@ts-expect-error` compiles. */
import { z } from "@hono/zod-openapi";
import { expect, expectTypeOf, test } from "vitest";
import type { Cluster } from "../../../../client/answers.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import type { Hubs } from "../../hub-client/index.ts";
import { jsonOf } from "./typed-answer.ts";

test("a schema compiles only if it is true of the answer's type", () => {
  const describe = jsonOf<AnswerTo<"cluster-list">>();
  const schema = z.looseObject({ clusters: z.array(z.looseObject({ cluster_id: z.string() })) });
  expect(describe(schema, "").content["application/json"].schema).toBe(schema);
  // @ts-expect-error: the field is named `cluster_id`.
  describe(z.looseObject({ clusters: z.array(z.looseObject({ id: z.string().optional() })) }), "");
  // @ts-expect-error: the cursor may be null.
  describe(z.looseObject({ next_cursor: z.string() }), "");
});

test("a wrong field name compiles neither at the edge nor in a client", () => {
  expectTypeOf(async (hubs: Hubs) => {
    // @ts-expect-error: the field is named `limit`.
    await hubs.ask({ kind: "cluster-list", limits: 1 });
    const { reply } = await hubs.ask({ kind: "cluster-get", clusterId: "a" });
    return reply.ok ? reply.value : null;
  }).returns.resolves.toEqualTypeOf<AnswerTo<"cluster-get"> | null>();
  expectTypeOf<keyof Cluster>().toEqualTypeOf<keyof AnswerTo<"cluster-get">>();
  expectTypeOf<Cluster["endpoints"]>().toEqualTypeOf<{ url: string; weight: number }[]>();
});
