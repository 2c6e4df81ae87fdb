/** A backup of several regions: each edge reads the groups that have hubs there. */
import { expect, test, vi } from "vitest";
import { answered } from "../../hub-core/common/problem.ts";
import { edgeWorld } from "../edge-world.test-helper.ts";

const world = edgeWorld();

test("a forwarded backup request has a JSON body and content type, even if the client sent none", async () => {
  world.says = () => answered({ keys: [], changes: [], next_cursor: null, revision: 1 });
  await world.send("/admin/backup", { method: "POST", role: "admin" });
  const [url, init] = vi.mocked(fetch).mock.calls[0] ?? [];
  expect(String(url)).toBe("https://ap-south.example/hubs/regional-ap/admin/backup");
  expect(new Headers(init?.headers).get("content-type")).toBe("application/json");
});

test("a backup through a hub of another region also includes all groups", async () => {
  world.says = () => answered({ keys: [], changes: [], next_cursor: null, revision: 1 });
  const ask = (group: string) =>
    world.send("/hubs/regional-eu/admin/backup", { method: "POST", role: "admin", json: { groups: [group] } });
  expect(await (await ask("us-east")).json()).toMatchObject({ groups: [{ group: "us-east", revision: 1 }] });
  expect(await (await ask("atlantis")).json()).toMatchObject({ status: 404, code: "group_unknown" });
});
