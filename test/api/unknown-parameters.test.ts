/** A parameter that the edge does not know must not silently change what a request does. */
import { expect, test } from "vitest";
import { startEdge } from "./edge-in-process.ts";

const CLUSTER = { cluster_id: "a", endpoints: [{ url: "https://a.example" }], services: [{ name: "web" }] };

test("a write with an unknown parameter is refused, and changes nothing", async () => {
  const edge = await startEdge();
  const send = (method: string, path: string, body?: unknown): Promise<Response> =>
    edge.send(path, { method, role: "admin", ...(body !== undefined && { body: JSON.stringify(body) }) });
  await send("POST", "/api/clusters", CLUSTER);
  const refused = [
    await send("DELETE", "/api/clusters/a?dry_run=true"),
    await send("POST", "/api/sites/apply?dry_run=true", {
      declaration: { namespace: "default", sites: [], services: [] },
    }),
    await send("PUT", "/api/state/k?fense=lock@1", 1),
    await send("POST", "/api/transactions?scope=region:us-east", { writes: [{ op: "put", key: "k", value: 1 }] }),
  ];
  expect(refused.map(({ status }) => status)).toEqual([400, 400, 400, 400]);
  expect(await refused[1]?.json()).toMatchObject({ detail: expect.stringMatching(/^query\.dry_run: .*in the body/) });
  expect(await refused[2]?.json()).toMatchObject({ detail: expect.stringMatching(/^query\.fense: .*fence/) });
  expect((await send("GET", "/api/clusters/a?t=1")).status).toBe(200);
  expect((await send("GET", "/api/state/k?t=1")).status).toBe(404);
  expect((await send("PUT", "/api/state/k?scope=global", 1)).ok).toBe(true);
});

test("every write of the API refuses an unknown parameter, and none that it describes", async () => {
  type Described = Record<string, { parameters?: { in: string; name: string }[] }>;
  const edge = await startEdge();
  const { paths } = (await (await edge.send("/openapi.json")).json()) as { paths: Record<string, Described> };
  const writes = Object.entries(paths)
    .filter(([path]) => /^\/(api|admin)\//.test(path))
    .flatMap(([path, methods]) => Object.entries(methods).map(([method, about]) => ({ path, method, ...about })))
    .filter(({ method }) => method !== "get");
  const wrong: string[] = [];
  for (const { path, method, parameters = [] } of writes) {
    const known = parameters.flatMap((each) => (each.in === "query" ? `${each.name}=a&` : [])).join("");
    const url = `${path.replace(/\{\w+\}/g, "a")}?${known}dry_runn=1`;
    const answer = await edge.send(url, { method: method.toUpperCase(), role: "admin", body: "{}" });
    if (!(await answer.text()).includes("query.dry_runn: is unknown")) wrong.push(`${method} ${path} ${answer.status}`);
  }
  expect(writes.length).toBeGreaterThan(30);
  expect(wrong).toEqual([]);
});
