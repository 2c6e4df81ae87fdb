import { expect, onTestFinished, test, vi } from "vitest";
import { commandTree, examplesOf, pathOf } from "./help.ts";
import { PART_NAMES, programFor } from "./program.ts";

test.each(PART_NAMES)("the help of %s fits 80 columns, and tells of options that only it has loaded", async (name) => {
  const program = await programFor([name]);
  const command = program.commands.find((candidate) => candidate.name() === name);
  const loaded = program.commands.filter(({ options, commands }) => options.length + commands.length > 0);
  expect(loaded).toEqual([command]);
  for (const part of [command, ...(command?.commands ?? [])]) {
    const help = part?.helpInformation() ?? "";
    expect(help).toContain("Usage: mpreg ");
    expect(help.split("\n").filter((line) => line.length > 80)).toEqual([]);
  }
});

test("the help of all names every command, in 80 columns", async () => {
  const help = (await programFor(["--help"])).helpInformation();
  for (const name of PART_NAMES) expect(help).toContain(`\n  ${name} `);
  expect(help.split("\n").filter((line) => line.length > 80)).toEqual([]);
});

test("the first screen of the help has the commands of the README's first day", async () => {
  const screen = (await programFor(["--help"])).helpInformation().split("\n").slice(0, 18).join("\n");
  const names = screen.match(/(?<=^ {2})[a-z][a-z-]+/gm);
  expect(names).toEqual(["init", "deploy", "register", "status", "clusters", "route", "state", "console"]);
});

test("the help and the examples show no time without its unit", async () => {
  const programs = await Promise.all(PART_NAMES.map((name) => programFor([name])));
  const faults = programs.flatMap(commandTree).flatMap((command) =>
    command.options.flatMap(({ flags, long, description, defaultValue }) => {
      const where = `${pathOf(command)} ${flags}`;
      if (/<(ms|s|secs?|(milli)?seconds|minutes|duration)>/.test(flags)) return `${where} should be <time>`;
      if (!/<(time|when)>/.test(flags)) return [];
      const values = examplesOf(command).flatMap((line) => new RegExp(`${long} (\\S+)`).exec(line)?.[1] ?? []);
      const shown = [description, defaultValue, ...values].join(" ");
      return /(^|\s)[\d.]+([\s,)]|$)/.test(shown) ? `${where}: ${shown}` : [];
    }),
  );
  expect(faults).toEqual([]);
});

test("the help of backup says that the file contains the secrets of sites", async () => {
  const { commands } = await programFor(["backup"]);
  expect(commands.find((command) => command.name() === "backup")?.description()).toContain("sites with their secrets");
});

test.each(["stop", "start-node --config missing.yaml", "deploy missing.yaml", "chaos kill eu-west", "lock a true"])(
  "on Windows, %s names WSL",
  async (line) => {
    const args = line.split(" ");
    const program = await programFor(args);
    const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32");
    onTestFinished(() => platform.mockRestore());
    await expect(program.parseAsync(args, { from: "user" })).rejects.toThrow(/does not work on Windows.*WSL/);
  },
);
