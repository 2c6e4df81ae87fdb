import { UnsecuredJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { AGENT_SESSION_MS, ConsulError } from "../formats/index.ts";
import { SessionKeeper } from "./session-keeper.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const tokenOf = (sub: string, jti: string): string => `Bearer ${new UnsecuredJWT({ sub, jti }).encode()}`;
const FIRST = tokenOf("job", "first");
const SECOND = tokenOf("job", "second");
const AGENT = "the agent's token";

/** An edge with one session in the namespace `shop`, which only the token `FIRST` implies. */
async function keptSession(ttl = "") {
  const edge = {
    tokens: new Map<string, "operator" | "viewer" | "revoked">([[FIRST, "operator"]]),
    isDown: false,
    renewedAt: performance.now(),
    renewedWith: "",
    isHeld: (): boolean => performance.now() - edge.renewedAt < AGENT_SESSION_MS,
  };
  const send = async (path: string, init: RequestInit): Promise<Response> => {
    if (edge.isDown) throw new Error("no answer");
    const headers = new Headers(init.headers);
    const token = headers.get("authorization") ?? AGENT;
    const role = edge.tokens.get(token);
    if (path === "/api/session")
      return Response.json(
        { code: role === "revoked" ? "token_revoked" : "unauthenticated", detail: "" },
        { status: 401 },
      );
    if (role !== "operator") throw new ConsulError(403, "Permission denied");
    if (path === "/v1/agent/self") return Response.json({ Meta: { namespace: token === FIRST ? "shop" : "default" } });
    if (headers.get("x-consul-namespace") !== "shop" || !edge.isHeld()) throw new ConsulError(404, "not found");
    Object.assign(edge, { renewedAt: performance.now(), renewedWith: token });
    return Response.json([{ TTL: ttl }]);
  };
  const lines: string[] = [];
  const keeper = new SessionKeeper({ send, call: send }, (event, line) => lines.push(`${event}: ${line}`));
  keeper.keep("s", new Headers({ authorization: FIRST }));
  await vi.advanceTimersByTimeAsync(0);
  return { edge, keeper, lines };
}

const minutes = (count: number): Promise<unknown> => vi.advanceTimersByTimeAsync(count * 60_000);

test("after its token has expired, a session is renewed with the agent's, in the session's namespace", async () => {
  const { edge, lines } = await keptSession();
  edge.tokens = new Map([[AGENT, "operator"]]);
  await minutes(5);
  expect([edge.isHeld(), edge.renewedWith, lines]).toEqual([true, AGENT, []]);
});

test("a client's next token renews a session that the agent's may not, even after the first is revoked", async () => {
  const { edge, keeper } = await keptSession();
  const weaker = tokenOf("job", "weaker");
  edge.tokens.set(FIRST, "revoked").set(SECOND, "operator").set(weaker, "viewer");
  for (const token of [SECOND, weaker]) keeper.noteToken(token);
  await minutes(5);
  expect([edge.isHeld(), edge.renewedWith]).toEqual([true, SECOND]);
});

test("neither the agent's token nor another subject's keeps the session of a revoked token", async () => {
  const { edge, keeper, lines } = await keptSession();
  const other = tokenOf("other", "1");
  edge.tokens.set(FIRST, "revoked").set(AGENT, "operator").set(other, "operator");
  keeper.noteToken(other);
  await vi.advanceTimersByTimeAsync(10_000);
  // From here on, the edge calls the token expired.
  edge.tokens.delete(FIRST);
  await minutes(1);
  expect([edge.isHeld(), vi.getTimerCount()]).toEqual([false, 0]);
  expect(lines).toEqual([
    expect.stringMatching(/^session_not_renewed: .*revoked/),
    expect.stringMatching(/^session_lost: .*because its token was revoked/),
  ]);
});

test("a session survives a short time in which every token is refused", async () => {
  const { edge } = await keptSession();
  edge.tokens.clear();
  await vi.advanceTimersByTimeAsync(20_000);
  edge.tokens.set(FIRST, "operator");
  await minutes(5);
  expect(edge.isHeld()).toBe(true);
});

test("after an outage, a session is kept if its lease has survived, and else reported as lost", async () => {
  const { edge, lines } = await keptSession();
  edge.isDown = true;
  await minutes(600);
  Object.assign(edge, { isDown: false, renewedAt: performance.now() });
  await minutes(5);
  expect(edge.isHeld()).toBe(true);
  edge.isDown = true;
  await minutes(5);
  edge.isDown = false;
  await minutes(1);
  expect(lines).toHaveLength(3);
  expect(lines[2]).toBe("session_lost: session s and its locks are lost, because it has expired: no answer");
});

test("a session with a TTL and a destroyed one are left alone, and a stopping agent names the others", async () => {
  const withTtl = await keptSession("10s");
  const destroyed = await keptSession();
  const held = await keptSession();
  destroyed.keeper.forget("s");
  for (const { keeper } of [withTtl, destroyed, held]) keeper.close();
  expect([withTtl.lines, destroyed.lines, held.lines]).toEqual([[], [], [expect.stringContaining("is stopping")]]);
  expect(vi.getTimerCount()).toBe(0);
});
