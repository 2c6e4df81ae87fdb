/** A peer that always has frames under way, as Raft's followers have for a leader that is short of CPU time. */
import { expect, onTestFinished, test } from "vitest";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { PeerSocket } from "./peer-socket.ts";
import { call, Planet } from "./region.ts";

const UNDER_WAY = 400;
const MOST_PINGS = 200 * UNDER_WAY;

test("LOAD-11: a link that never runs dry leaves time for requests, and is answered in batches", async () => {
  const planet = await Planet.start(["us-east"]);
  onTestFinished(() => planet.stop());
  const us = planet.region("us-east");
  const status = () => call(us, "/hubs/global-hub/api/status", { role: "viewer" });
  await expect.poll(status, { timeout: 30_000 }).toMatchObject({ status: 200 });
  const peer = await PeerSocket.open(us, "global-hub", {
    hubId: "regional-busy",
    tier: "regional",
    region: "busy",
    coordinates: { latitude: 0, longitude: 0 },
    parent: "global-hub",
    address: "http://127.0.0.1:1",
  });
  peer.greet({ oldestVersion: NEWEST_VERSION, newestVersion: NEWEST_VERSION });
  await peer.heard("hello");

  let pings = 0;
  let isServed = false;
  const pinging = Array.from({ length: UNDER_WAY }, async () => {
    while (!isServed && pings < MOST_PINGS) {
      const seq = ++pings;
      peer.say({ kind: "ping", seq, coordinate: null, updates: [] }, NEWEST_VERSION);
      await peer.acked(seq);
    }
  });
  for (let i = 0; i < 5; i++) expect(await status()).toMatchObject({ status: 200 });
  isServed = true;
  await Promise.all(pinging);
  peer.close();
  expect(pings).toBeLessThan(MOST_PINGS);
  expect(peer.frames.length).toBeLessThan(pings / 2);
}, 120_000);
