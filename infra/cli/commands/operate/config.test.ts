import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();
const ARMS = [{ version: "2", share: 0.1 }];

/** `splits` are in force, because a ballot or the configuration file has set them. */
function inForce(splits: object, source: "agreed" | "file"): void {
  let agreed: unknown = source === "agreed" ? { routing: { splits } } : {};
  edge.says = ({ url, body }) => {
    if (url === "/api/consensus/proposals") agreed = (body as { value: unknown }).value;
    const services = [{ name: "web" }, { name: "checkout" }];
    const proposal = { proposal_id: "p", state: "committed" };
    return [
      200,
      {
        value: agreed,
        version: 1,
        agreed,
        effective: { routing: { splits } },
        services,
        next_cursor: null,
        ...proposal,
      },
    ];
  };
}

const set = (splits: object, ...flags: string[]) =>
  runGuarded(edge, "config", "set", "routing.splits", JSON.stringify(splits), ...flags);

test.each(["agreed", "file"] as const)(
  "config set is guarded if it drops another entry, and prints the command that keeps it: %s",
  async (source) => {
    inForce({ web: ARMS }, source);
    const { hasWritten, messages } = await set({ checkout: ARMS });
    expect([hasWritten, messages]).toEqual([false, expect.stringContaining("would lose the entry for web")]);
    const kept = JSON.parse(/config set routing\.splits '(.*)' --url http/.exec(messages)?.[1] ?? "");
    expect(kept).toEqual({ web: ARMS, checkout: ARMS });
    expect((await set({ checkout: ARMS }, "--dry-run", "--json")).messages).toContain("would lose the entry for web");
    expect(await set(kept)).toMatchObject({ hasWritten: true, messages: "" });
    expect((await set({}, "--yes")).hasWritten).toBe(true);
  },
);

test("config unset is guarded if it drops agreed entries", async () => {
  inForce({ web: ARMS, checkout: ARMS }, "agreed");
  const refused = await runGuarded(edge, "config", "unset", "routing.splits");
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining("entries for web, checkout") });
  inForce({ web: ARMS }, "file");
  expect((await runGuarded(edge, "config", "unset", "routing.splits")).messages).toBe("");
});

test("a split for NAMESPACE/SERVICE is refused, unless it is in force already", async () => {
  inForce({}, "file");
  const refused = await set({ "shop/web": ARMS }, "--yes");
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining("Write web,") });
  inForce({ "shop/web": ARMS }, "agreed");
  expect((await set({ "shop/web": ARMS, checkout: ARMS })).hasWritten).toBe(true);
});

test("a split for a misspelt service is set, with a warning", async () => {
  inForce({}, "file");
  const warning = expect.stringContaining("no cluster offers chekout (did you mean checkout?)");
  expect(await set({ chekout: ARMS })).toMatchObject({ hasWritten: true, messages: warning });
});

test.each([
  ["gossip.interval", "500", "note: 500 is read as 500 seconds\n"],
  ["gossip.interval", "500ms", ""],
  ["gossip.fanout", "5", ""],
])("config set %s %s names the unit only of a time without one", async (name, value, messages) => {
  inForce({}, "file");
  expect(await runGuarded(edge, "config", "set", name, value)).toMatchObject({ hasWritten: true, messages });
});
