/** Hubs keep records in a real Knot, and curl resolves them through Unbound. The tests run in order. */
import { once } from "node:events";
import { createConnection } from "node:net";
import { Duplex } from "node:stream";
import { beforeAll, expect, test } from "vitest";
import { callDns } from "../../durable-objects/sites/dns/index.ts";
import { typeOf } from "../../hub-core/services/declaration/dns-values.ts";
import type { DnsChange, DnsOutcome, DnsRecord } from "../../hub-core/sites/dns/calls.ts";
import { until } from "../planet/local-planet.ts";
import { DIRECT, DNS_LAB_PROGRAMS, DnsLab, ENTRANCE } from "./dns-lab.ts";
import type { Machine } from "./internet.ts";
import { describeInPrivateNetwork } from "./private-network.ts";
import { Sandbox } from "./programs.ts";

const records = (values: readonly string[], ttl = 60): DnsRecord[] =>
  values.map((value) => ({ type: typeOf(value), value, ttl }));

function connect(address: string): Socket {
  const socket = createConnection(53, address.replace(":53", ""));
  const events = { opened: once(socket, "connect"), closed: once(socket, "close") };
  return { ...Duplex.toWeb(socket), ...events, close: async () => socket.end() } as unknown as Socket;
}

describeInPrivateNetwork(DNS_LAB_PROGRAMS, "failover by DNS", () => {
  const sandbox = new Sandbox();
  let lab: DnsLab;

  beforeAll(async () => {
    lab = await DnsLab.start(sandbox, 1);
  });

  function call(host: string, parts: Partial<DnsChange> | null, other = {}): Promise<DnsOutcome> {
    const settings = { ...lab.net.dns, provider: "rfc2136", ttl_ms: 60_000, ...other } as const;
    const change = parts && { keep: [], remove: [], add: [], reason: "", ...parts };
    return callDns(
      { settings, host, change, timeoutMs: 30_000 },
      { env: {}, connect, reach: { mayBePrivate: false, mayBeBare: true } },
    );
  }

  test("apply shows the records that it takes over, and needs a confirmation", async () => {
    await expect(lab.mpreg("apply")).rejects.toThrow(/files.shop.example \(now A 198.18.0.1\).*--take-over/);
    expect(await lab.mpreg("apply", "--take-over")).toContain("is now at version 1");
  });

  test.each(["one.shop.example", "*.team.shop.example", "api.child.shop.example"])(
    "%s changes between addresses, a CNAME and TTLs",
    async (host) => {
      const both = records(["198.18.0.7", "2001:db8::7"]);
      const alias = records(["ns.shop.example"]);
      const one = records(["198.18.0.8"]);
      const steps: Partial<DnsChange>[] = [
        { add: both },
        { remove: both, add: alias },
        { keep: alias },
        { remove: alias, add: one },
        { keep: records(["198.18.0.8"], 5) },
      ];
      expect(await call(host, null)).toEqual({ kind: "read", records: [] });
      for (const step of steps) {
        expect(await call(host, step, { key_name: "MPREG.", zone: "Shop.Example." })).toEqual({ kind: "changed" });
        expect(await call(host, null)).toEqual({ kind: "read", records: step.add ?? step.keep });
      }
    },
  );

  test("two writers that remove each other's address leave one, and an impossible CNAME deletes nothing", async () => {
    const a = records(["198.18.0.7"]);
    const b = records(["198.18.0.8"]);
    for (const step of [{ add: [...a, ...b] }, { keep: a, remove: b }, { keep: b, remove: a }])
      await call("shop.example", step);
    const refused = await call("shop.example", { remove: b, add: records(["ns.shop.example"]) });
    expect(refused).toMatchObject({ detail: expect.stringContaining("cannot be a CNAME") });
    expect(await call("shop.example", null)).toEqual({ kind: "read", records: b });
  });

  test.each([
    ["dns.secret", { secret: btoa("another") }, null],
    ["dns.key_name", { key_name: "another" }, null],
    ["zone", { zone: "another.example" }, {}],
  ])("a wrong %s is named", async (key, settings, change) => {
    expect(await call("shop.example", change, settings)).toMatchObject({ detail: expect.stringContaining(key) });
  });

  test("when the writing server loses power, the others remove it from both hosts", async () => {
    const [london, ...others] = lab.net.servers as [Machine, ...Machine[]];
    await Promise.all([ENTRANCE, DIRECT].map((site) => lab.publishes(site, lab.net.servers)));
    await london.powerOff();
    await Promise.all([ENTRANCE, DIRECT].map((site) => lab.publishes(site, others)));
    for (const site of [ENTRANCE, DIRECT]) await until(`curl gets ${site}`, 60_000, () => lab.curl(site, 5));
    const shown = await lab.mpreg("dns");
    expect(shown).toContain("198.18.0.1 (files-london) fails from ashburn and singapore");
    expect(shown).not.toContain(lab.net.dns.secret);
  });
});
