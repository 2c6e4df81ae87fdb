import { expect, onTestFinished, test, vi } from "vitest";
import { type VerifyReport, verify } from "./verify.ts";

vi.mock("node:timers/promises", () => ({ setTimeout: async () => {} }));

const HUBS = ["east", "west"].map((region) => ({ hub_id: `hub-${region}`, region, tier: "regional" }));
const PAGE = (): Response => new Response("<title>Page not found</title>", { status: 404 });

/** Verifies the upgrades of two regions. Each request takes 100 ms on a false clock, whose time `answer` gets. */
async function verifyWith(answer: (url: URL, ms: number) => Response | false): Promise<[VerifyReport, number]> {
  vi.useFakeTimers({ toFake: ["Date"], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  let upgrades = 0;
  vi.stubGlobal("fetch", async (to: string) => {
    vi.setSystemTime(Date.now() + 100);
    const url = new URL(to);
    if (url.pathname.endsWith("/upgrade")) upgrades += 1;
    return answer(url, Date.now()) || Response.json({ federation: "one", role: "admin", hubs: HUBS, error: null });
  });
  const report = await verify({
    edges: [{ url: "https://east.test", token: null }],
    only: ["upgrades"],
    clusterUrl: undefined,
    sites: [],
    waitMs: 20_000,
    signal: new AbortController().signal,
    onStart: () => {},
    onResult: () => {},
  });
  return [report, upgrades / 4];
}

const statuses = ({ checks }: VerifyReport): object =>
  Object.fromEntries(checks.map(({ check, status }) => [check, status]));
const isToWest = ({ pathname }: URL): boolean => pathname.startsWith("/hubs/hub-west");
const upgradeFails = ({ pathname }: URL, error: string): Response | false =>
  pathname.endsWith("/upgrade") && Response.json({ error });

test.each([
  ["every request for 30 s", (_: URL, ms: number) => ms < 30_000 && PAGE()],
  [
    "a third of the calls between regions for 60 s",
    (url: URL, ms: number) => isToWest(url) && ms < 60_000 && (ms % 300 === 0 || ms < 1_000) && PAGE(),
  ],
])("verify passes although %s gets a page", async (_, answer) => {
  const [report] = await verifyWith(answer);
  expect(statuses(report)).toEqual({ upgrades: "ok", addresses: "ok", cleanup: "ok" });
});

test("a check is repeated if it got the last page", async () => {
  const [report, runs] = await verifyWith((url, ms) => ms < 1_000 && upgradeFails(url, "refused (status 404)"));
  expect([report.passed, runs]).toEqual([true, 2]);
});

test.each([
  ["another fault", "unauthorized (status 401)", 1],
  ["a page that only the check gets", "refused (status 404)", 3],
])("%s fails the check", async (_, error, expected) => {
  const [report, runs] = await verifyWith((url) => upgradeFails(url, error));
  expect([statuses(report), runs]).toEqual([{ upgrades: "failed", cleanup: "ok" }, expected]);
});

test("an address that never reaches its Worker is named", async () => {
  const [report, runs] = await verifyWith((url) => isToWest(url) && PAGE());
  expect([statuses(report), runs]).toEqual([{ upgrades: "failed", addresses: "warning", cleanup: "ok" }, 1]);
  expect(report.checks[1]?.findings).toMatchObject([{ found: expect.stringContaining("the region west still") }]);
});
