import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { ROOT } from "../../../infra/base/layout.ts";
import { servingConfig } from "../node/caddy/config.ts";
import { joinText, type Roster } from "./join-file.ts";
import { refuseUnreachableFiles } from "./service.ts";

const server = {
  name: "oslo",
  place: "Oslo",
  address: "192.0.2.1",
  coordinates: { latitude: 1, longitude: 2 },
  key: "k".repeat(64),
};
const roster: Roster = { secrets: ["1".repeat(64)], first: "oslo", ports: [3_000], servers: [server] };
const check = (added: string): Promise<void> =>
  refuseUnreachableFiles(joinText(roster, server, added), async (path) => path.endsWith(".crt"));

test("a file that the service could not use prevents the installation", async () => {
  await expect(check("caddy: { certificates: [{ cert_file: a.crt, key_file: a.key }] }")).rejects.toThrow(
    "read /etc/mpreg/a.key",
  );
  await expect(check("network: { access_log: /var/log/mpreg.log }")).rejects.toThrow("a file in /var/log/mpreg");
  await expect(
    check("network: { access_log: /var/log/mpreg/a }\ncaddy: { acme_root: a.crt }"),
  ).resolves.toBeUndefined();
});

test("the user's trusted proxies outlast a rewrite of the join file, and reach Caddy", () => {
  const parsed = parseNodeFile(joinText(roster, server, "network: { trusted_proxies: [198.51.100.0/24] }"), {});
  assert(parsed.ok && parsed.value.caddy);
  expect(JSON.stringify(servingConfig(parsed.value.caddy, "http://keeper"))).toContain(
    '"trusted_proxies":["198.51.100.0/24"]',
  );
});

test.each(["mpreg", "mpreg-node@"])("the unit %s outlasts a stray signal and a killed child, and may log", (name) => {
  const lines = readFileSync(join(ROOT, `infra/systemd/${name}.service`), "utf8").split("\n");
  expect(lines).toEqual(expect.arrayContaining(["Restart=always", "OOMPolicy=continue", "LogsDirectory=mpreg"]));
});
