import { Command } from "commander";
import { expect, test, vi } from "vitest";
import { POINTERS } from "./guesses.ts";
import { commandTree, pathOf } from "./help.ts";
import { PART_NAMES, programFor } from "./program.ts";
import { usageAdvice } from "./usage-advice.ts";

const command = new Command("put").argument("<key>").argument("[value]").option("--json", "print JSON");

test.each([
  ["unknown option '-json'", ["-json"], "Did you mean --json?"],
  ["unknown option '-abc'", ["k", "-abc"], "put … -- -abc"],
  ["too many arguments for 'put'", ["k", "—json"], "the character — (U+2014): type --json"],
  ["too many arguments for 'put'", ["k", "two", "words"], "quotes"],
])("%s: the slip behind it is named", (message, args, advice) => {
  expect(usageAdvice(`error: ${message}`, command, args)).toContain(advice);
});

test("a misspelled subcommand is named, although the default one received it", () => {
  const clusters = new Command("clusters");
  const list = clusters.command("list", { isDefault: true }).allowExcessArguments();
  clusters.command("drain");
  clusters.parse(["drian", "a"], { from: "user" });
  expect(usageAdvice("error: too many arguments", list, ["clusters", "drian", "a"])).toContain("Did you mean drain?");
});

async function refusalOf(line: string): Promise<string> {
  const args = line.split(" ");
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  try {
    await expect((await programFor(args)).parseAsync(args, { from: "user" })).rejects.toMatchObject({ exitCode: 1 });
    return write.mock.calls.map(([text]) => text).join("");
  } finally {
    write.mockRestore();
  }
}

test.each([
  ["deregister a", "mpreg clusters remove ID"],
  ["unregistr a", "mpreg clusters remove ID"],
  ["registr", "Did you mean register?"],
  ["ps", "mpreg clusters"],
  ["flag set a", "mpreg state put"],
  ["login", "npx wrangler login"],
  ["clusters add --id a", "run mpreg register"],
  ["clusters delete a", "Did you mean mpreg clusters remove?"],
  ["clusters london-1", "mpreg clusters show NAME"],
  ["services remove a", "mpreg clusters remove ID"],
  ["state set a b", "Did you mean mpreg state put?"],
  ["state rm a", "Did you mean mpreg state delete?"],
  ["maintenance disable a", "mpreg maintenance off"],
  ["register --name a", "--id or --service"],
  ["register --address a", "Did you mean --endpoint?"],
  ["register --health /a", "Did you mean --check?"],
  ["register -n shop", "Did you mean --namespace?"],
  ["register -f a.yaml", "Did you mean --file?"],
  ["register --version 2", "checkout@2.5.0"],
  ["rollback --version 2", "Did you mean --to?"],
  ["apply -f a.yaml", "without a flag"],
  ["clusters remove a -y", "Did you mean --yes?"],
  ["clusters remove --id a", "Example: mpreg clusters remove checkout-dublin"],
  ["clusters show", "Example: mpreg clusters show checkout-dublin"],
  ["state get a --namespace shop", "A key begins with its namespace"],
  ["route checkout", "Example: mpreg route --service checkout"],
  ["init --worker shop", "Example: mpreg init --worker --namespace shop"],
  ["init --namespace my shop", "quotes"],
  ["status checkout", "mpreg services show NAME"],
  ["stop checkout-1", "mpreg clusters drain ID"],
  ["status --local", "--url wrangler"],
  ["deploy --env staging", "no environments"],
  ["state put a b --ttl 60", "--lease"],
  ["kv get a", "mpreg state get KEY"],
  ["clusters drain a b", "takes one cluster. For several, repeat the command"],
  ["lock job echo -n hi", "Write -- before the command"],
  ["lock job -n shop -- echo", "begins with its namespace"],
  ["lock job --timout 5s -- echo", "Did you mean --timeout?"],
  ["--token a status", "after the command"],
])("mpreg %s is answered with %s", async (line, advice) => {
  expect(await refusalOf(line)).toContain(advice);
});

test.each([
  "deregister",
  "dregister",
  "udrain",
  "undeploy",
  "unexpose",
  "unjoin",
  "import",
  "clusters ndrain a",
  "token urevoke a",
  "config uset a",
  "services promote a b --wait",
  "status --no-all",
  "status --ttl",
])("mpreg %s gets no suggestion, because it could be the opposite", async (line) => {
  expect(await refusalOf(line)).not.toContain("Did you mean");
});

test("each pointer answers a word that is no command, and names only commands that exist", async () => {
  const programs = await Promise.all(PART_NAMES.map((name) => programFor([name])));
  const commands = programs.flatMap(commandTree);
  const paths = new Set(commands.map(pathOf));
  for (const [parent, pointers] of Object.entries(POINTERS)) {
    expect(paths).toContain(parent);
    for (const [words, advice] of Object.entries(pointers)) {
      expect(words.split(" ").filter((word) => paths.has(`${parent} ${word}`))).toEqual([]);
      for (const [named] of advice.matchAll(/\bmpreg [a-z][\w-]+/g)) expect(paths).toContain(named);
    }
  }
});

test("surplus arguments are counted and not repeated, because they may be secret", async () => {
  const refusal = await refusalOf("state put db/password correct horse");
  expect(refusal).toContain("but got 3.\n(Text with spaces stands in quotes)");
  expect(refusal).not.toMatch(/correct|horse/);
});
