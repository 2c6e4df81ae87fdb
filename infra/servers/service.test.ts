import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../base/layout.ts";

test.each(["mpreg", "mpreg-node@"])("the unit %s outlasts a stray signal and a killed child, and may log", (name) => {
  const lines = readFileSync(join(ROOT, `infra/systemd/${name}.service`), "utf8").split("\n");
  expect(lines).toEqual(expect.arrayContaining(["Restart=always", "OOMPolicy=continue", "LogsDirectory=mpreg"]));
});
