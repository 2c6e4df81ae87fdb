import { expect, test } from "vitest";
import type { Env } from "./env.ts";
import { hubObject } from "./hub-objects.ts";

/** A fake namespace that exposes the ids and options that it is given. */
function namespace(restrictedTo: string | null): Env["HUB"] {
  return {
    jurisdiction: (name: string) => namespace(name),
    idFromName: (name: string) => `${restrictedTo ?? "anywhere"}/${name}`,
    get: (id: string, options: object) => ({ id, ...options }),
  } as unknown as Env["HUB"];
}

test("a hub is created where its region says: in its jurisdiction, near its hint", () => {
  const all = namespace(null);
  const at = (jurisdiction: "eu" | null, locationHint: "weur" | null) =>
    hubObject(all, { jurisdiction, locationHint }, "local-dub");
  expect(at("eu", "weur")).toEqual({ id: "eu/local-dub", locationHint: "weur" });
  expect(at("eu", null)).toEqual({ id: "eu/local-dub" });
  expect(at(null, null)).toEqual({ id: "anywhere/local-dub" });
});
