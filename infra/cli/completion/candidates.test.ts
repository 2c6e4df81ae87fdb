import { expect, test } from "vitest";
import { programFor } from "../program.ts";
import { candidatesFor } from "./candidates.ts";
import { FILES } from "./scripts.ts";

test.each([
  ["lo", "logs lock"],
  ["help clu", "clusters"],
  ["services ", "list show promote readmit"],
  ["completion ", "bash zsh fish"],
  ["clusters --ta", "--tag"],
  ["clusters --state c", "critical"],
  ["logs --level=w", "--level=warn"],
  ["proposals vote --reason slow p-1 ", "yes no"],
  ["config set gossip.f", "gossip.fanout"],
  ["start --topology ", FILES],
  ["validate-config a.yaml ", FILES],
  ["lock a -- ls --j", FILES],
  ["start --port ", ""],
  ["nonsense ", ""],
])("mpreg %s<Tab> offers %j", async (line, expected) => {
  const words = line.split(" ");
  const found = await candidatesFor(await programFor(words), words);
  expect(found === FILES ? found : found.map(({ word }) => word).join(" ")).toBe(expected);
});
