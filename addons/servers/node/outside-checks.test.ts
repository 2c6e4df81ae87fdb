import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { afterAll, expect, test } from "vitest";
import { OUTSIDE_HEADER, type OutsideCheck, type OutsideResult } from "../../../hub-core/sites/outside/check.ts";
import { selfSigned } from "../../../test/hubs/certificates.ts";
import { serveOutsideChecks } from "./outside-checks.ts";

/** A loopback address at which the site does not listen. macOS lacks 127.0.0.2, and Linux may lack IPv6. */
const OTHER_ADDRESS = process.platform === "linux" ? "127.0.0.2" : "::1";
const { key, cert: pem } = await selfSigned({ hosts: ["shop.localhost"], days: 3 });
const hosts: unknown[] = [];
const site = createServer({ key, cert: pem }, ({ headers }, response) => {
  hosts.push(headers.host);
  response.writeHead(204, { [OUTSIDE_HEADER]: headers[OUTSIDE_HEADER] }).end();
});
await once(site.listen(0, "127.0.0.1"), "listening");
const host = `shop.localhost:${(site.address() as AddressInfo).port}`;
afterAll(() => void site.close());

async function check(
  more: Partial<OutsideCheck>,
  authorities = [pem],
  mayBePrivate = true,
  resolve = async (): Promise<string[]> => ["127.0.0.1", OTHER_ADDRESS],
): Promise<OutsideResult[]> {
  hosts.length = 0;
  const supervisor = await serveOutsideChecks({
    authorities,
    mayBePrivate,
    resolve,
  });
  try {
    const body = JSON.stringify({ url: `https://${host}`, ...more });
    return (await (
      await fetch(`http://127.0.0.1:${supervisor.port}`, { method: "PUT", body })
    ).json()) as OutsideResult[];
  } finally {
    supervisor.close();
  }
}

test("each address of a name gets its own result, with the dates of its certificate", async () => {
  const [first, second] = await check({});
  expect([first?.state, second?.state, hosts]).toEqual(["served", "failing", [host]]);
  expect((first?.certificate?.until ?? 0) - (first?.certificate?.from ?? 0)).toBe(3 * 86_400_000);
});

test.each([
  ["ENOTFOUND", "failing"],
  ["EAI_AGAIN", "other"],
])("a name whose lookup ends with %s counts as %s", async (code, state) => {
  expect(await check({}, [pem], true, () => Promise.reject({ code }))).toMatchObject([{ address: "", state }]);
});

test("a certificate that a browser would refuse fails the check", async () => {
  expect((await check({}, []))[0]).toMatchObject({ state: "failing", detail: expect.stringContaining("self signed") });
  const other = await check({ url: `https://other-${host}` });
  expect(other[0]).toMatchObject({ state: "failing", detail: "the certificate is for another name" });
});

test("an endpoint's certificate is read without a request, and a private address only if that is allowed", async () => {
  const [first] = await check({ certificateOf: "shop.localhost" }, []);
  expect([first?.certificate?.until, hosts]).toEqual([expect.any(Number), []]);
  expect(await check({}, [pem], false)).toEqual([]);
});

test("a node's entrance is checked even at a private address", async () => {
  const at = { address: "127.0.0.1", token: 1, timeoutMs: 10_000 };
  expect(await check({ at }, [pem], false)).toMatchObject([{ state: "served" }]);
});
