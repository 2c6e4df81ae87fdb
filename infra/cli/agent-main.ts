/** Entry point of the standalone agent, which ships in the client package and in containers. */

import "../bin/old-node.js";
import { Command, CommanderError } from "commander";
import { exposeCommand } from "../../addons/tunnels/commands/expose.ts";
import "../bin/npm-shell.js";
import "../base/distant-hosts.ts";
import { EXIT } from "../base/errors.ts";
import { fail } from "../cli/output.ts";
import { agentCommand } from "./commands/catalog/agent.ts";
import { validateConfigCommand } from "./commands/setup/validate-config.ts";
import { acceptYes } from "./guard.ts";
import { withAdvice } from "./problem-advice.ts";
import { withoutArguments } from "./usage-advice.ts";

const program = new Command("mpreg-agent")
  .description("The agent of a cluster. The other commands are in the package mpreg")
  .configureOutput({ outputError: (message, write) => write(withoutArguments(message)) })
  .showHelpAfterError()
  .exitOverride();
agentCommand(
  program.command("agent", { isDefault: true }).description("keep a cluster registered while its services run"),
);
exposeCommand(program.command("expose").description("put a local port behind a service, through a tunnel"));
program.commands.forEach(acceptYes);
validateConfigCommand(program.command("validate-config").description("check configuration files"));
for (const command of program.commands) command.showHelpAfterError().exitOverride();

let running = program;
program.hook("preAction", (_, command) => {
  running = command;
});

program.parseAsync().catch((error: unknown) => {
  if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.usage;
  else if (process.argv.includes("--json")) fail(error, true);
  else fail(withAdvice(error, running), false);
});
