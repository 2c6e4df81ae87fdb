import { expect, test } from "vitest";
import { WORKER_ENTRY } from "../../infra/base/layout.ts";
import { compileWorker } from "../../infra/base/runtime/bundle.ts";

const script = new TextDecoder().decode(await compileWorker(WORKER_ENTRY));

test("a region's script has only zod's English messages", async () => {
  const commented = new TextDecoder().decode(await compileWorker(WORKER_ENTRY, { minify: false }));
  expect(new Set(commented.match(/(?<=zod\/v4\/locales\/)[\w-]+/g))).toEqual(new Set(["en"]));
});

test("a region's script has the cities only in packed form, with their credit", () => {
  expect(["Abakaliki", "GeoNames (https"].filter((text) => script.replaceAll("\\\n", "").includes(text))).toEqual([
    "GeoNames (https",
  ]);
});

test("a region's script has no character beyond Latin-1, which would double its memory", () => {
  expect(`${script}→`.match(/[\u0100-\uffff]/g)).toEqual(["→"]);
});
