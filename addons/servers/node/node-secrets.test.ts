import { createHmac } from "node:crypto";
import { expect, test } from "vitest";
import { parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { nodeSecrets } from "./node-secrets.ts";

const NODE = "node: { id: n, region: r, hub_tier: global, coordinates: { latitude: 0, longitude: 0 } }";
const OLD = "the users' key of before";
const NEW = "the users' key from now on";

async function parsedSettings() {
  const parsed = parseNodeFile(NODE, {});
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.value.settings;
}

function keysWith(secret: string, previous: readonly string[], env: Record<string, string> = {}) {
  const written = JSON.stringify({ authentication: { secret_key: secret, previous_secret_keys: previous } });
  const parsed = parseNodeFile(`${NODE}\nsecurity: ${written}\n`, {});
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return nodeSecrets(parsed.value.settings, "/nowhere", env);
}

test("a derived peer key rotates with the user key, and the previous one stays valid", async () => {
  const before = await keysWith(OLD, []);
  const during = await keysWith(NEW, [OLD]);
  expect(before.peerKey).not.toContain(OLD);
  expect(during).toMatchObject({ userKey: NEW, previousPeerKey: before.peerKey });
  expect(await keysWith(NEW, [])).toEqual({ userKey: NEW, peerKey: during.peerKey });
});

test("nodes share a peer key whether or not their secret ends in a line break, also with the first release", async () => {
  const env = (key: string) => ({ JWT_SECRET_KEY: key });
  const settings = await parsedSettings();
  const bare = await nodeSecrets(settings, "/nowhere", env(NEW));
  const broken = await nodeSecrets(settings, "/nowhere", env(`${NEW}\n`));
  const inFile = await keysWith(`${NEW}\n`, []);
  // The first release signs with the key as it is written.
  const first = createHmac("sha256", `${NEW}\n`).update("mpreg peers").digest("hex");
  expect(broken).toEqual({ userKey: `${NEW}\n`, peerKey: first, previousPeerKey: bare.peerKey });
  expect(inFile).toEqual(broken);
  expect((await keysWith(`${NEW}\n`, [OLD])).previousPeerKey).toBe((await keysWith(OLD, [])).peerKey);
});

test("configured peer keys take precedence", async () => {
  const given = { MPREG_PEER_KEY: "given", MPREG_PEER_KEY_PREVIOUS: "given before" };
  expect(await keysWith(NEW, [OLD], given)).toEqual({
    userKey: NEW,
    peerKey: "given",
    previousPeerKey: "given before",
  });
  expect(await keysWith(NEW, [OLD], { MPREG_PEER_KEY: "given" })).toEqual({ userKey: NEW, peerKey: "given" });
});
