import type { Command } from "commander";
import { describe, expect, test } from "vitest";
import { defaultSubcommand } from "../../infra/cli/help.ts";
import { programFor } from "../../infra/cli/program.ts";
import { projectFiles, readText } from "../conventions/source-files.ts";
import { type MpregLine, mpregLines } from "./mpreg-lines.ts";
import { PAGES, shellSteps } from "./shell-steps.ts";

/** The innermost command that the words name, and the words after it. */
function commandOf(program: Command, args: readonly string[]): { command: Command; rest: readonly string[] } {
  let command = program;
  let rest = args;
  for (;;) {
    const sub = command.commands.find((each) => each.name() === rest[0]);
    const unsaid = sub || !rest[0]?.startsWith("-") || rest[0] === "--help" ? undefined : defaultSubcommand(command);
    if (!sub && !unsaid) return { command, rest };
    command = (sub ?? unsaid) as Command;
    rest = sub ? rest.slice(1) : rest;
  }
}

/** Returns commander's error for the command line, or null if it parses. */
async function complaint({ args, whole }: MpregLine): Promise<string | null> {
  const program = await programFor(args);
  const { command, rest } = commandOf(program, args);
  if (rest.join() === "--help") return null;
  if (command === program) return rest[0]?.startsWith("-") ? null : `no command ${rest[0]}`;
  if (command.commands.length > 0) return rest[0] ? `no command ${command.name()} ${rest[0]}` : null;
  if (!whole) {
    const flags = rest.filter((word) => word.startsWith("--")).map((word) => word.replace(/=.*/, ""));
    const unknown = flags.filter((flag) => flag !== "--help" && !command.options.some(({ long }) => long === flag));
    return unknown.length > 0 ? `no flag ${unknown.join(", ")}` : null;
  }
  command.action(() => undefined).configureOutput({ writeErr: () => undefined });
  try {
    await program.parseAsync(args, { from: "user" });
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

const { scripts } = JSON.parse(readText("package.json")) as { scripts: Record<string, string> };

/** `mpreg deploy` prints commands for wrangler too. */
const WRANGLER_PAGES = [...PAGES, "infra/cli/commands/run/deploy.ts"];

interface Rule {
  readonly title: string;
  readonly pages?: readonly string[];
  mistakes(page: string, text: string): readonly unknown[] | Promise<readonly unknown[]>;
  /** Pages with one mistake each. */
  readonly samples: readonly string[];
}

const RULES: readonly Rule[] = [
  {
    title: "only commands and flags of mpreg that exist are named",
    async mistakes(page, text) {
      const complaints: string[] = [];
      for (const line of mpregLines(page, text)) {
        const said = await complaint(line);
        if (said !== null) complaints.push(`${line.at}: mpreg ${line.args.join(" ")}: ${said}`);
      }
      return complaints;
    },
    samples: [
      "Run `mpreg gone`.",
      "Run `mpreg clusters gone`.",
      "Run `mpreg status --gone`.",
      "```sh\nmpreg status \\\n  --gone\n```",
      "```sh elsewhere\nmpreg state get\n```",
    ],
  },
  {
    title: "only npm scripts that exist are named",
    mistakes: (_, text) =>
      (text.match(/(?<=\bnpm run )[\w:-]+/g) ?? []).filter((name) => !Object.hasOwn(scripts, name)),
    samples: ["Run `npm run test:gone`."],
  },
  {
    // Anybody could publish a package under these names.
    title: "npm and npx never download mpreg by name",
    pages: projectFiles("{**/*.md,.github/workflows/*.yml}"),
    mistakes: (_, text) =>
      text.match(/\b(?:npx|npm (?:exec|install|i|add))(?: (?!--no-install)-\S+)* mpreg(?!@file:)\b.*/g) ?? [],
    samples: [
      "npx mpreg status",
      "npm install -g mpreg",
      "npm i mpreg-client",
      "npm install ../mpreg-0.7.0.tgz\nnpx mpreg init\n",
    ],
  },
  {
    title: "blocks that need more than a planet are marked as `sh elsewhere`",
    mistakes: (page, text) =>
      shellSteps(page, text).filter((step) => step.failures !== null && /\bnp[mx] /.test(step.text)),
    samples: ["```sh\nnpm ci\n```"],
  },
  {
    // `mpreg deploy` uses another configuration than the repository's, so wrangler would not know the environment.
    title: "a wrangler command names the script of its region",
    pages: WRANGLER_PAGES,
    mistakes: (_, text) =>
      wranglerLines(text).filter((line) => !/ (?:--name |tail )(?:mpreg-|\$)/.test(line) || line.includes("--env")),
    samples: ["npx wrangler tail", "npx wrangler secret put KEY --name mpreg-eu --env eu"],
  },
  {
    title: "a rollback reaches hubs at once",
    pages: WRANGLER_PAGES,
    mistakes: (_, text) =>
      wranglerLines(text).filter(
        (line) =>
          // The site script has no hubs.
          /rollback(?! --name mpreg-sites-)/.test(line) &&
          !/ (?:--durable-objects-code-update-mode immediate|\$\{AT_ONCE)/.test(line),
      ),
    samples: ["npx wrangler rollback --name mpreg-eu"],
  },
];

function wranglerLines(text: string): string[] {
  return text.match(/npx wrangler (?:secret|tail|rollback)[^`\n]*/g) ?? [];
}

describe.each(RULES)("$title", ({ pages = PAGES, mistakes, samples }) => {
  test.each(pages)("in %s", async (page) => {
    expect(await mistakes(page, readText(page))).toEqual([]);
  });

  test.each(samples)("rejects %j", async (text) => {
    expect(await mistakes("sample.md", text)).toHaveLength(1);
  });
});

test("the commands in the pages are found", () => {
  expect(PAGES.flatMap((page) => mpregLines(page)).length).toBeGreaterThan(30);
  expect(WRANGLER_PAGES.map(readText).flatMap(wranglerLines).length).toBeGreaterThan(4);
});
