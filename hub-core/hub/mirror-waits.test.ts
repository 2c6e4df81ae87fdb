import { expect, test } from "vitest";
import type { Reply } from "../base/problem.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import type { MirrorAnswer } from "../catalog/mirror/index.ts";
import { HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";

const HUB = "l-east-1";
const WAIT_MS = 5_000;

function following() {
  const world = new HubWorld(TWO_REGIONS);
  world.run(10_000);
  const ask = (id: string, standing: { hubId: string; version: number } | null, waitMs?: number) => {
    const more = waitMs === undefined ? {} : { waitMs };
    world.ask(HUB, id, { kind: "mirror", standing, protocolVersion: NEWEST_VERSION, ...more });
    world.run(0);
  };
  const answerTo = (id: string) => {
    const reply = world.replies.get(id) as Reply<MirrorAnswer> | undefined;
    return reply?.ok ? reply.value : undefined;
  };
  const standing = () => {
    ask("now", null);
    return { hubId: HUB, version: answerTo("now")?.version ?? 0 };
  };
  const register = (clusterId: string) => {
    const cluster = { clusterId, endpoints: [{ url: `http://${clusterId}` }], services: [{ name: "api" }] };
    world.ask(HUB, `register ${clusterId}`, { kind: "cluster-register", cluster });
  };
  return { world, ask, answerTo, standing, register };
}

test("ROUTE-56: a long poll returns changes promptly and batches simultaneous ones", () => {
  const { world, ask, answerTo, standing, register } = following();
  ask("news", standing(), WAIT_MS);
  register("a");
  register("b");
  world.run(60);
  const news = answerTo("news");
  expect(news?.whole).toBe(null);
  const text = new TextDecoder().decode(news?.changes);
  expect(text).toContain("http://a");
  expect(text).toContain("http://b");
});

test("ROUTE-56: a leaving hub answers its long polls", () => {
  const { world, ask, answerTo, standing } = following();
  ask("waits", standing(), WAIT_MS);
  world.ask(HUB, "leave", { kind: "shutdown" });
  world.run(0);
  expect(answerTo("waits")).toBeDefined();
});
