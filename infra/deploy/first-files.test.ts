import { expect, test } from "vitest";
import { findPlace } from "../../hub-core/base/config/index.ts";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { survivesOfFederation } from "../cli/commands/run/survives.ts";
import { deployable } from "./deployable.ts";
import { type Answers, federationText, needsOwnName, sitesText } from "./first-files.ts";

function answers(places: readonly string[], check = "/"): Answers {
  const copies = places.map((place, i) => ({
    place,
    url: `https://copy-${i}.shop.test`,
    coordinates: findPlace(place)?.coordinates ?? expect.unreachable(),
  }));
  return { name: "shop", hosts: ["www.shop.test"], copies, check };
}

test.each([
  [
    ["Frankfurt", "Paris"],
    ["weur", "eeur", "enam"],
  ],
  [
    ["Tokyo", "Singapore"],
    ["apac-ne", "apac-se", "oc"],
  ],
  [
    ["São Paulo", "Sydney", "us-west-2", "London"],
    ["enam", "oc", "wnam"],
  ],
])("copies in %j get the regions %j, of which any one may fail", (places, hints) => {
  const { federation } = deployable(federationText(answers(places)), "");
  expect(federation.regions.map(({ locationHint }) => locationHint)).toEqual(hints);
  expect(survivesOfFederation(federation).warnings).toEqual([]);
});

test("copies in one place get different ids, and a dollar sign stays text", () => {
  const text = sitesText(answers(["São Paulo", "São Paulo"], `/up?a=\${HOME}&$b`));
  const parsed = parseSitesFile(text, { HOME: "secret" }, () => ({ ok: false, reason: "" }));
  const [service] = parsed.ok ? parsed.value.declaration.services : expect.unreachable(JSON.stringify(parsed));
  expect(service?.clusters.map(({ id }) => id)).toEqual(["web-sao-paulo", "web-2"]);
  expect(JSON.stringify(service)).toContain(`/up?a=\${HOME}&$b`);
});

test("only hosting platforms, and ports that Cloudflare does not forward, keep their own name", () => {
  const own = ["https://shop.fly.dev", "https://shop.s3.eu-west-1.amazonaws.com", "https://a.shop.test:3000"];
  const others = ["https://butterfly.dev", "http://ec2-1.compute.amazonaws.com", "http://localhost:3000"];
  expect([...own, ...others].filter((url) => needsOwnName({ url }))).toEqual(own);
});
