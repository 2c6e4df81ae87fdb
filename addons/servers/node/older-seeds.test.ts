import { expect, test } from "vitest";
import { SOFTWARE_VERSION } from "../../../lib/version.ts";
import type { HubApi } from "./hub-api.ts";
import { refuseOlderSeeds } from "./older-seeds.ts";

/** Each seed's address is the version that it reports. */
const api: HubApi = async <T>(version: string): Promise<T> => {
  if (version === "down") throw new Error("the connection was refused");
  return { version } as T;
};

test("an updated node does not start while a seed runs a release before 0.6.0", async () => {
  await expect(refuseOlderSeeds({}, ["0.6.0", "down", "0.5.0"], api)).rejects.toThrow(
    /runs 0\.5\.0, .* Update through 0\.6\.0/,
  );
});

test("an updated node starts beside 0.6.0, later releases and seeds that are down", async () => {
  await expect(refuseOlderSeeds({}, ["0.6.0", "0.10.0", "down"], api)).resolves.toBeUndefined();
});

test.each([null, { version: SOFTWARE_VERSION }])(
  "an old seed cannot stop a node whose last start was %j",
  async (last) => {
    await expect(refuseOlderSeeds(last, ["0.5.0"], api)).resolves.toBeUndefined();
  },
);
