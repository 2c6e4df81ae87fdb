import { expect, test } from "vitest";
import { formatError } from "../../base/config/index.ts";
import { writeSitesFile } from "../files/sites-export.ts";
import { parseSitesFile } from "../files/sites-file.ts";
import { KEPT_SECRET } from "./declaration.ts";

const SECRET = "hush".repeat(8);
const parsed = (text: string) => parseSitesFile(text, { HOOK: "hush.example" }, () => ({ ok: false, reason: "" }));
const file = (receivers: string): string => `services: []\nnotifications: [${receivers}]`;

test("CONFIG-52: receivers are read in any letter case, and survive an export", () => {
  const read = parsed(
    file(`{ name: a, type: Webhook, url: "https://x.example/$a", secret: " whsec_${SECRET} " },
      { name: b, type: PagerDuty, secret: 01234567890123456789012345678901 }`),
  );
  if (!read.ok) throw new Error(read.errors[0]?.message);
  expect(read.value.declaration.notifications).toEqual([
    { name: "a", type: "webhook", url: "https://x.example/$a", secret: `whsec_${SECRET}` },
    { name: "b", type: "pagerduty", secret: "01234567890123456789012345678901" },
  ]);
  const notifications = [{ name: "a", type: "webhook", url: KEPT_SECRET, secret: KEPT_SECRET }] as const;
  const declaration = { ...read.value.declaration, notifications };
  expect(parsed(writeSitesFile(declaration))).toMatchObject({ value: { declaration } });
});

test.each([
  ["{ name: a, type: slack }", /needs a url/],
  ["{ name: a, type: slack, url: hush.example/x }", /begins with https/],
  [`{ name: a, type: slack, url: "$\{HOOK}" }`, /HOOK.*begins with https/],
  ["{ name: a, type: slak, url: https://hush.example }", /did you mean slack/],
  ["{ name: a, type: teams, url: https://hush.example, secret: hush }", /needs no secret/],
  ["{ name: a, type: webhook, url: https://hush.example }", /openssl rand/],
  ["{ name: a, type: webhook, url: https://hush.example, secret: hush-hush }", /24 bytes in base64/],
  ["{ name: a, type: pagerduty }", /integration key/],
  ["{ name: a, type: pagerduty, secret: hush }, { name: a, type: pagerduty, secret: hush }", /declared twice/],
  ["https://hush.example", /expected a mapping of name, type, url, secret/],
])("CONFIG-52: the receiver %s is one error that shows no secret", (receiver, message) => {
  const read = parsed(file(receiver));
  const errors = read.ok ? [] : read.errors;
  expect(errors.map((error) => formatError(error, "f"))).toEqual([expect.stringMatching(message)]);
  expect(JSON.stringify(errors)).not.toContain("hush");
});
