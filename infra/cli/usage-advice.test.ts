import { Command } from "commander";
import { expect, test } from "vitest";
import { usageAdvice } from "./usage-advice.ts";

const command = new Command("put").argument("<key>").argument("[value]").option("--json", "print JSON");

test.each([
  ["unknown option '-json'", ["-json"], "Did you mean --json?"],
  ["unknown option '-abc'", ["k", "-abc"], "put … -- -abc"],
  ["too many arguments for 'put'", ["k", "—json"], "an em dash (U+2014): type --json"],
  ["too many arguments for 'put'", ["k", "two", "words"], "quotes"],
])("%s: the slip behind it is named", (message, args, advice) => {
  expect(usageAdvice(`error: ${message}`, command, args)).toContain(advice);
});

test("a misspelled subcommand is named, although the default one received it", () => {
  const clusters = new Command("clusters");
  const list = clusters.command("list", { isDefault: true }).allowExcessArguments();
  clusters.command("drain");
  clusters.parse(["drian", "a"], { from: "user" });
  expect(usageAdvice("error: too many arguments", list, ["clusters", "drian", "a"])).toContain("did you mean drain?");
});
