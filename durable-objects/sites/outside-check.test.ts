import { afterEach, expect, test, vi } from "vitest";
import { OUTSIDE_HEADER } from "../../hub-core/sites/outside/check.ts";
import { checkByName } from "./outside-check.ts";

afterEach(() => void vi.unstubAllGlobals());

test.each([
  [204, { [OUTSIDE_HEADER]: "1" }, "served"],
  [200, {}, "other"],
  [403, {}, "other"],
  [530, {}, "failing"],
])("INC-16: on Cloudflare, status %i with the headers %o counts as %s", async (status, headers, state) => {
  vi.stubGlobal("fetch", async () => new Response(null, { status, headers }));
  expect(await checkByName({ url: "https://shop.example" })).toMatchObject([{ address: "", state }]);
});
