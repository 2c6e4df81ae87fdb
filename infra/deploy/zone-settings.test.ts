import { expect, test } from "vitest";
import type { Account } from "./account.ts";
import type { Claim } from "./claims.ts";
import { zoneWarnings } from "./zone-settings.ts";

test.each([
  ["on", true, true, /first certificate/],
  ["on", true, false, /^$/],
  ["on", false, true, /^$/],
  ["off", true, true, /Turn it on once your servers have/],
  ["off", false, true, /Turn it on$/],
])(
  "with Always Use HTTPS %s, delivery by DNS %s and proxied %s, the advice is %s",
  async (value, isDirect, proxied, advice) => {
    const call = async (_: string, path: string) => ({ value: path.endsWith("ssl") ? "strict" : value });
    const claim = { host: "shop.test", zone: { id: "1", name: "shop.test" }, isDirect, records: [{ proxied }] };
    expect(String(await zoneWarnings({ api: { call } } as unknown as Account, [claim as unknown as Claim]))).toMatch(
      advice,
    );
  },
);
