/** No published interface appears or disappears unnoticed. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { z } from "zod";
import { SOFTWARE_VERSION } from "../../lib/version.ts";
import { readText } from "../conventions/source-files.ts";
import { consulSurface } from "./consul.ts";
import { extended, KINDS, released, today } from "./lists.ts";
import { apiSurface, commandSurface, fileSurface, moduleSurface } from "./surface.ts";

test.each(KINDS)("the list has exactly today's interfaces: %s", async (kind) => {
  const present = new Set(await today(kind));
  const promised = released(kind);
  expect(promised.length).toBeGreaterThan(kind === "client" ? 20 : 50);
  expect(
    promised.filter((line) => !present.has(line)),
    "restore these, or name them in the changelog and delete their lines",
  ).toEqual([]);
  const recorded = new Set(promised);
  expect(
    [...present].filter((line) => !recorded.has(line)),
    "run npm run record-release",
  ).toEqual([]);
});

test("recording adds new lines under their version, and keeps those that have disappeared", () => {
  const list = extended("# 1\ngone\nkept\n", ["kept", "new"], "2");
  expect(list).toBe("# 1\ngone\nkept\n# 2\nnew\n");
  expect(extended(list, ["newer"], "2")).toBe(`${list}newer\n`);
  expect(extended(list, ["kept"], "3")).toBe(list);
});

test("the changelog begins with this version", () => {
  expect(/^## (.+)/m.exec(readText("CHANGELOG.md"))?.[1]).toBe(SOFTWARE_VERSION);
});

test("exports are listed by the name under which they are imported", () => {
  const source = 'export { type A, b as c } from "./a.ts";\nexport async function d() {}\nconst e = 1;';
  expect(moduleSurface("m", source)).toEqual(["m exports A", "m exports c", "m exports d"]);
});

function documentWith(parameter: object, field: object): Parameters<typeof apiSurface>[0] {
  const schema = { type: "object", properties: { id: { type: "string" }, ...field }, required: ["id"] };
  return {
    paths: {
      "/things": {
        get: {
          parameters: [{ name: "limit", in: "query", schema: { type: "integer" } }, parameter],
          responses: { 200: { content: { "application/json": { schema } } } },
        },
      },
    },
  };
}

const lost = (before: readonly string[], after: readonly string[]) => before.filter((line) => !after.includes(line));

test("a field, a parameter or an accepted value that is removed is missed, and one that is added is not", () => {
  const order = { name: "order", in: "query", schema: { type: "string", enum: ["up", "down"] } };
  const full = apiSurface(documentWith(order, { size: { type: "number" } }));
  expect(lost(apiSurface(documentWith({ ...order, schema: { type: "string", enum: ["up"] } }, {})), full)).toEqual([]);
  expect(lost(full, apiSurface(documentWith(order, {})))).toEqual(["GET /things answers 200 .size: number"]);
  expect(lost(full, apiSurface(documentWith({ ...order, required: true }, { size: { type: "number" } })))).toEqual([
    "GET /things query order (may be left out)",
  ]);
  expect(
    lost(
      full,
      apiSurface(documentWith({ ...order, schema: { type: "string", enum: ["up"] } }, { size: { type: "number" } })),
    ),
  ).toEqual(['GET /things query order = "down"']);
});

test("a flag that is removed, or that needs a value all at once, is missed", () => {
  const command = (...flags: string[]) => {
    const made = new Command("list").argument("[prefix]");
    for (const flag of flags) made.option(flag);
    return commandSurface(made, "list");
  };
  const before = command("-a, --all", "--since <time>");
  expect(lost(before, command("-a, --all", "--since [time]", "--until <time>"))).toEqual([]);
  expect(lost(before, command("--all", "--since <time>"))).toEqual(["list -a"]);
  expect(lost(before, command("-a, --all <what>", "--since <time>"))).toEqual(["list --all", "list -a"]);
});

test("a key of a file that is removed, or that becomes required, is missed", () => {
  const file = (shape: z.ZodRawShape) => fileSurface("node", z.toJSONSchema(z.object(shape)));
  const before = file({ id: z.string().optional() });
  expect(lost(before, file({ id: z.string() }))).toEqual(["node .id (may be left out)"]);
  expect(lost(before, file({}))).toContain("node .id: string");
});

test("a route under /v1 that is refused, or a field or a header that its answer lacks, is missed", async () => {
  const answering = (peers: Response) =>
    consulSurface(async (_, path) => (path === "/v1/status/peers" ? peers : new Response(null, { status: 501 })));
  const before = await answering(Response.json([{ ID: "a" }], { headers: { "x-consul-index": "1" } }));
  expect(lost(before, await answering(Response.json([{}])))).toEqual([
    "GET /v1/status/peers header x-consul-index",
    "GET /v1/status/peers answers [] .ID: string",
  ]);
  expect(lost(before, await answering(new Response(null, { status: 404 })))).toContain("GET /v1/status/peers");
});
