/** The real client and edge in front of a real hub, on virtual time. Each test begins with a new isolate and an open `/proxy`. */

import { SignJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { connect } from "../../../../client/worker.ts";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../../durable-objects/sync-call.test-helper.ts";
import { Applier, cluster, declaration, service } from "../../../../hub-core/apply/sites.test-helper.ts";
import { HubWorld } from "../../../../hub-core/hub/hub-world.test-helper.ts";
import type { Question } from "../../../../hub-core/hub/index.ts";
import { oneRegion } from "../../../../test/bench/isolates/federation.ts";
import { inVirtualTime } from "../../../base/virtual-time.test-helper.ts";
import { handle } from "../../app.test-helper.ts";

const USER_KEY = "the key that signs the tokens of this test's users";
const HUB = "hub-0";
const SECRET = "hunter2";
const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;

let api: Applier;
let env: Env;

beforeEach(() => {
  const { hubs, file } = oneRegion(2);
  const world = new HubWorld(hubs);
  api = new Applier(world);
  world.run(10_000);
  const secret = { request_headers: { "x-key": SECRET } };
  const services = [
    service("public", [cluster("a", "east")], { ...secret, public: true }),
    service("private", [cluster("b", "east")], secret),
  ];
  api.apply(HUB, declaration(services));
  api.apply(HUB, declaration([service("public", [cluster("c", "east")], { public: true })], "other"));
  const get = (hub: string) =>
    takingSyncs({
      ask: async (question: Question) => api.ask(hub, question),
      gather: async () => undefined,
      askAll: async (questions: Question[]) => questions.map((question) => api.ask(hub, question)),
    });
  const federation = JSON.parse(file);
  federation.security.authorization.highest_binding_role = "operator";
  env = {
    HUB: { idFromName: (hub: string) => hub, get } as unknown as Env["HUB"],
    MPREG_REGION: "east",
    MPREG_FEDERATION: JSON.stringify(federation),
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
    JWT_SECRET_KEY: USER_KEY,
  };
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  vi.stubGlobal("IdentityTransformStream", TransformStream);
  vi.spyOn(console, "warn").mockReturnValue();
  vi.spyOn(globalThis, "fetch").mockImplementation(
    async (_, init) => new Response(new Headers(init?.headers).get("x-key") ?? "nothing"),
  );
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

type Call = (service: string) => Promise<Response>;

function token(claims: object, key = USER_KEY): Promise<string> {
  return new SignJWT({ iss: "mpreg-federation", sub: "ada", ...claims })
    .setProtectedHeader({ alg: "HS256" })
    .setIssuedAt()
    .setExpirationTime("10m")
    .sign(new TextEncoder().encode(key));
}

const edge = (url: string, init?: RequestInit, props?: object) =>
  inVirtualTime(async () => handle(new Request(url, init), env, ctx, props && { props }));
const visit = () => new Request("https://shop.test/", { headers: { "x-key": "forged" } });

function plain(claims?: object, headers = {}): Call {
  return async (name) =>
    edge(`https://edge.test/proxy/${name}/`, {
      headers: { ...headers, ...(claims && { authorization: `Bearer ${await token(claims)}` }) },
    });
}

function bound(props: object, target: () => string | Request = visit): Call {
  return (name) => connect({ binding: { fetch: (url, init) => edge(url, init, props) } }).fetch(name, target());
}

function withToken(claims: object, target: () => string | Request = visit, key = USER_KEY): Call {
  return async (name) =>
    connect({ edges: ["https://edge.test"], token: await token(claims, key), fetch: edge }).fetch(name, target());
}

const seen = async (response: Response) => (response.ok ? response.text() : response.status);
const path = () => "/";
const OWN = { roles: ["viewer"], namespaces: ["default"] };

test.each<[string, unknown[], Call]>([
  ["a visit through a binding", [SECRET, SECRET], bound({ role: "viewer", namespaces: ["default"] })],
  ["a Worker's own call through a binding", [SECRET, SECRET], bound({ role: "viewer" }, path)],
  ["a visit with the namespace's token", [SECRET, SECRET], withToken(OWN)],
  ["a program's own call with the namespace's token", [SECRET, SECRET], withToken(OWN, path)],
  ["mpreg.fetch with an operator's token", [SECRET, SECRET], withToken({ roles: ["operator"] }, path)],
  ["mpreg.fetch with a token that reads everything", [SECRET, "nothing"], withToken({ roles: ["viewer"] }, path)],
  ["mpreg.fetch with a token that reads *", [SECRET, "nothing"], withToken({ ...OWN, namespaces: ["*"] }, path)],
  ["mpreg.fetch with another namespace's token", [403, 403], withToken({ ...OWN, namespaces: ["other"] }, path)],
  ["mpreg.fetch with a forged token", [401, 401], withToken(OWN, path, "a key that somebody has made up")],
  ["plain /proxy with a token", [SECRET, "nothing"], plain({ roles: ["admin"] })],
  ["plain /proxy with another application's token", ["nothing", "nothing"], plain({ roles: ["admin"], aud: "wiki" })],
  ["a stranger", ["nothing", "nothing"], plain()],
  ["a stranger who states a visitor", ["nothing", "nothing"], plain(undefined, { "x-mpreg-origin": "https://a.test" })],
  ["a stranger with an empty token", [401, 401], plain(undefined, { "x-mpreg-authorization": "" })],
])("SITE-13: %s gets %j from a public and a private service", async (_, expected, call) => {
  expect([await seen(await call("public")), await seen(await call("private"))]).toEqual(expected);
});

test("SITE-13: a service of the same name in another namespace gets no secret", async () => {
  expect(await seen(await bound({ role: "operator", namespaces: ["other"] }, path)("public"))).toBe("nothing");
});

test("SITE-13: a revoked token gets no secret, although /proxy is open", async () => {
  const call = plain({ roles: ["viewer"], jti: "leaked" });
  expect(await seen(await call("public"))).toBe(SECRET);
  const headers = { authorization: `Bearer ${await token({ roles: ["admin"] })}`, "content-type": "application/json" };
  const revocation = { method: "POST", headers, body: '{"token_id":"leaked"}' };
  expect((await edge("https://edge.test/admin/revocations", revocation)).ok).toBe(true);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await seen(await call("public"))).toBe(401);
});

test("TRACE is refused whenever it would show the secrets", async () => {
  const trace = async (name: string, headers = {}) => {
    const request = new Request(`https://edge.test/proxy/${name}/`, { headers });
    // Unlike workerd, Node constructs no request with this method.
    Object.defineProperty(request, "method", { value: "TRACE" });
    return seen(await inVirtualTime(async () => handle(request, env, ctx)));
  };
  const headers = { "x-mpreg-authorization": `Bearer ${await token(OWN)}` };
  expect([await trace("private", headers), await trace("public")]).toEqual([405, "nothing"]);
});
