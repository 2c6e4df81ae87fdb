/** The table of commands. Only the requested command's module is loaded, which keeps startup fast. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { usageError } from "../base/errors.ts";
import { ROOT } from "../base/layout.ts";
import { applyFolderDefaults } from "./folder-defaults.ts";
import { acceptYes } from "./guard.ts";
import { helpFooter, pathOf } from "./help.ts";
import { takeAnyCase } from "./parse-name.ts";
import { usageAdvice } from "./usage-advice.ts";
import { visibleText } from "./visible.ts";

interface Part {
  readonly description: string;
  /** The command or the processes that it controls rely on signals, process groups, `/bin/sh` or `/dev/stdin`. */
  readonly needsUnix?: true;
  /** The command, or these of its subcommands, change something. They accept `--yes`, which answers their guard. */
  readonly changes?: true | readonly string[];
  /** Loads the function that adds the command's options and action. */
  load(): Promise<(command: Command) => Command>;
}

/** Commands grouped by help heading, beginning with those of the README. Each command also needs a line in examples.ts. */
const PARTS: Readonly<Record<string, Readonly<Record<string, Part>>>> = {
  "Begin here": {
    init: {
      description: "Write the files for a Worker, a federation or a site.",
      changes: true,
      load: async () => (await import("./commands/setup/init.ts")).initCommand,
    },
    deploy: {
      description: "Deploy a federation to Cloudflare, region by region.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/run/deploy.ts")).deployCommand,
    },
    register: {
      description: "Register a copy of your service, which is called a cluster.",
      changes: true,
      load: async () => (await import("./commands/catalog/register.ts")).registerCommand,
    },
    status: {
      description: "Show the health of hubs, clusters and regions.",
      load: async () => (await import("./commands/observe/status.ts")).statusCommand,
    },
    clusters: {
      description: "List, inspect, drain and remove clusters.",
      changes: ["drain", "undrain", "check", "maintenance", "remove"],
      load: async () => (await import("./commands/catalog/clusters.ts")).clustersCommand,
    },
    route: {
      description: "Ask which cluster a client should use for a service.",
      load: async () => (await import("./commands/catalog/route.ts")).routeCommand,
    },
    state: {
      description: "Read, write, delete, list and watch keys and flags.",
      changes: ["put", "delete"],
      load: async () => (await import("./commands/state/state.ts")).stateCommand,
    },
    console: {
      description: "Print a link that signs you in to the web console.",
      load: async () => (await import("./commands/observe/console.ts")).consoleCommand,
    },
  },
  "Run it on this machine": {
    start: {
      description: "Run a whole federation on this machine.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/run/start.ts")).startCommand,
    },
    stop: {
      description: "Stop the federation that runs on this machine.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/run/stop.ts")).stopCommand,
    },
    chaos: {
      description: "Inject faults into the local planet.",
      needsUnix: true,
      changes: ["cut", "heal", "slow", "loss", "kill", "start"],
      load: async () => (await import("./commands/operate/chaos.ts")).chaosCommand,
    },
  },
  "Connect and release services": {
    agent: {
      description: "Keep a cluster registered while its services run.",
      changes: true,
      load: async () => (await import("./commands/catalog/agent.ts")).agentCommand,
    },
    expose: {
      description: "Put a local port behind a service, through a tunnel.",
      changes: true,
      load: async () => (await import("../../addons/tunnels/commands/expose.ts")).exposeCommand,
    },
    services: {
      description: "List and inspect the services that clusters offer.",
      changes: ["promote", "readmit"],
      load: async () => (await import("./commands/catalog/services.ts")).servicesCommand,
    },
    canary: {
      description: "Move clients to a new version step by step, and stop if it is worse.",
      changes: ["start", "stop", "clear"],
      load: async () => (await import("./commands/sites/canary.ts")).canaryCommand,
    },
    simulate: {
      description: "Predict where clients go after a failure or a change.",
      load: async () => (await import("./commands/catalog/simulate.ts")).simulateCommand,
    },
  },
  "Watch traffic and get alerts": {
    traffic: {
      description: "Show requests, errors, latency and uptime.",
      load: async () => (await import("./commands/sites/traffic.ts")).trafficCommand,
    },
    requests: {
      description: "List recent requests that failed, were retried or were slow.",
      load: async () => (await import("./commands/sites/requests.ts")).requestsCommand,
    },
    incidents: {
      description: "List what failed, when, who saw it and where clients went.",
      changes: true,
      load: async () => (await import("./commands/sites/incidents.ts")).incidentsCommand,
    },
    notifications: {
      description: "List the alerts that were sent, or send a test message.",
      changes: ["test"],
      load: async () => (await import("./commands/sites/notifications.ts")).notificationsCommand,
    },
    watch: {
      description: "Print changes of hubs and clusters as they happen.",
      load: async () => (await import("./commands/observe/watch.ts")).watchCommand,
    },
    logs: {
      description: "Print the recent log lines of hubs.",
      load: async () => (await import("./commands/observe/logs.ts")).logsCommand,
    },
    audit: {
      description: "List who changed what, and when.",
      load: async () => (await import("./commands/observe/audit.ts")).auditCommand,
    },
    replay: {
      description: "Repeat a past route with its original catalog.",
      load: async () => (await import("./commands/catalog/replay.ts")).replayCommand,
    },
  },
  "Declare services, alerts and sites in a file": {
    apply: {
      description: "Put a file of services, alerts and sites into effect.",
      changes: true,
      load: async () => (await import("./commands/sites/apply.ts")).applyCommand,
    },
    sites: {
      description: "List hosts and services with their health.",
      load: async () => (await import("./commands/sites/sites.ts")).sitesCommand,
    },
    rollback: {
      description: "Return to an earlier version of the sites file.",
      changes: true,
      load: async () => (await import("./commands/sites/apply.ts")).rollbackCommand,
    },
    export: {
      description: "Print what is applied as a sites file, without secrets.",
      load: async () => (await import("./commands/sites/sites.ts")).exportCommand,
    },
    maintenance: {
      description: "Turn a site's maintenance page on or off.",
      changes: ["on", "off"],
      load: async () => (await import("./commands/sites/maintenance.ts")).maintenanceCommand,
    },
    dns: {
      description: "Show the public DNS records that the hubs keep, or pause their changes.",
      changes: ["pause", "resume"],
      load: async () => (await import("./commands/sites/dns.ts")).dnsCommand,
    },
  },
  "Share locks and decisions": {
    lock: {
      description: "Run a command while holding a lock.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/state/lock.ts")).lockCommand,
    },
    leases: {
      description: "List, grant, renew and revoke leases.",
      changes: ["grant", "renew", "revoke"],
      load: async () => (await import("./commands/state/leases.ts")).leasesCommand,
    },
    proposals: {
      description: "Propose values to the hubs, and vote on them.",
      changes: ["create", "vote", "withdraw"],
      load: async () => (await import("./commands/state/proposals.ts")).proposalsCommand,
    },
  },
  "Check, update and remove a deployment": {
    plan: {
      description: "Show what a deployment needs and what it would cost.",
      changes: true,
      load: async () => (await import("./commands/run/plan.ts")).planCommand,
    },
    verify: {
      description: "Test a deployed federation from end to end.",
      changes: true,
      load: async () => (await import("./commands/observe/verify.ts")).verifyCommand,
    },
    "rolling-update": {
      description: "Update one region after another to a new build.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/operate/rolling-update.ts")).rollingUpdateCommand,
    },
    config: {
      description: "Read and change settings while hubs run.",
      changes: ["set", "unset"],
      load: async () => (await import("./commands/operate/config.ts")).configCommand,
    },
    token: {
      description: "Issue and revoke tokens for the API.",
      changes: ["revoke", "unrevoke"],
      load: async () => (await import("./commands/setup/token.ts")).tokenCommand,
    },
    "network-test": {
      description: "Test DNS, TCP, HTTP and WebSocket access to an edge.",
      load: async () => (await import("./commands/observe/network-test.ts")).networkTestCommand,
    },
    destroy: {
      description: "Remove a deployment and its data from Cloudflare.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/operate/destroy.ts")).destroyCommand,
    },
  },
  "Maintain hubs and regions": {
    hubs: {
      description: "List and inspect hubs.",
      changes: ["remove"],
      load: async () => (await import("./commands/catalog/hubs.ts")).hubsCommand,
    },
    regions: {
      description: "List regions, remove one, or add it again.",
      changes: ["remove", "add"],
      load: async () => (await import("./commands/catalog/regions.ts")).regionsCommand,
    },
    topology: {
      description: "Show the hubs and links of the routing graph.",
      load: async () => (await import("./commands/observe/topology.ts")).topologyCommand,
    },
    drain: {
      description: "Move clusters and leadership off a hub or a region.",
      changes: true,
      load: async () => (await import("./commands/operate/drain.ts")).drainCommand,
    },
    undrain: {
      description: "Put a hub or a region back into service.",
      changes: true,
      load: async () => (await import("./commands/operate/drain.ts")).undrainCommand,
    },
    shutdown: {
      description: "Make a hub or a region leave the federation cleanly.",
      changes: true,
      load: async () => (await import("./commands/operate/shutdown.ts")).shutdownCommand,
    },
  },
  "Back up and recover": {
    backup: {
      description: "Save keys, clusters, ballots, federation decisions, and sites with their secrets to a file.",
      changes: true,
      load: async () => (await import("./commands/operate/backup.ts")).backupCommand,
    },
    restore: {
      description: "Load a backup into an empty federation.",
      changes: true,
      load: async () => (await import("./commands/operate/backup.ts")).restoreCommand,
    },
    "dr-drill": {
      description: "Test a backup by restoring it into a new local planet.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("./commands/operate/dr-drill.ts")).drillCommand,
    },
    "keep-log": {
      description: "Repair a group that has two logs, or has lost its disks.",
      changes: true,
      load: async () => (await import("./commands/operate/keep-log.ts")).keepLogCommand,
    },
  },
  "Run hubs on your own servers": {
    servers: {
      description: "List, add, replace and remove your servers.",
      changes: ["add", "replace", "remove", "ports"],
      load: async () => (await import("../../addons/servers/commands/servers.ts")).serversCommand,
    },
    join: {
      description: "Run one of your servers, or install it as a service.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("../../addons/servers/commands/join.ts")).joinCommand,
    },
    "start-node": {
      description: "Run one hub as its own process.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("../../addons/servers/commands/start-node.ts")).startNodeCommand,
    },
    "rotate-key": {
      description: "Change the secret of your servers, or a local planet's peer key.",
      needsUnix: true,
      changes: true,
      load: async () => (await import("../../addons/servers/commands/rotate-key.ts")).rotateKeyCommand,
    },
  },
  Tools: {
    "validate-config": {
      description: "Check node, federation, cluster and sites files.",
      load: async () => (await import("./commands/setup/validate-config.ts")).validateConfigCommand,
    },
    completion: {
      description: "Print a completion script for bash, zsh or fish.",
      load: async () => {
        const { completionCommand } = await import("./commands/setup/completion.ts");
        return (command) => completionCommand(command, programFor);
      },
    },
  },
};

export const PART_NAMES = Object.values(PARTS).flatMap(Object.keys);

/** Builds the program, loading only the command that `args` names. */
export async function programFor(args: readonly string[]): Promise<Command> {
  // `MPREG_URL=` in a shell or a .env file means that it is not set.
  for (const name of ["MPREG_URL", "MPREG_TOKEN", "MPREG_PLATFORM_LIMITS"])
    if (process.env[name]?.trim() === "") delete process.env[name];
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
    version: string;
  };
  const program = new Command("mpreg")
    .description("Run a federation of hubs that routes clients to the nearest healthy cluster.")
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .hook("preAction", (_, command) => applyFolderDefaults(command));
  // `canary start web --version 2` would otherwise print our version, and exit with 0.
  if (!args.some((arg, i) => i > 0 && arg === "--version" && /^[^-]/.test(args[i + 1] ?? ""))) program.version(version);
  const wanted = args[0] === "help" ? args[1] : args[0];
  for (const [heading, parts] of Object.entries(PARTS)) {
    for (const [name, { description, needsUnix, changes, load }] of Object.entries(parts)) {
      const command = program.command(name).description(description).helpGroup(`${heading}:`);
      if (name === wanted) {
        (await load())(command);
        changingIn(command, changes).forEach(acceptYes);
      }
      if (needsUnix) command.hook("preAction", refuseOnWindows);
    }
  }
  program.commandsGroup("Tools:").helpCommand("help [command]", "Show the help of a command.");
  return withHelp(program, args);
}

function changingIn(command: Command, changes: Part["changes"] = []): Command[] {
  return changes === true ? [command] : command.commands.filter((each) => changes.includes(each.name()));
}

function refuseOnWindows(command: Command): void {
  if (process.platform === "win32")
    throw usageError(`${pathOf(command)} does not work on Windows. Run it in WSL, which wsl --install sets up`);
}

/** Adds help hints to usage errors, and stops commander from exiting with its own code 1. */
function withHelp(command: Command, args: readonly string[]): Command {
  // A user who has not typed the default subcommand may have meant another.
  const isImplied = command.parent?.parent && !args.includes(command.name()) && /^\w/.test(args[1] ?? "");
  command
    .exitOverride()
    .showSuggestionAfterError(false)
    .showHelpAfterError(`(see ${pathOf(isImplied ? (command.parent as Command) : command)} --help)`);
  command.addHelpText("after", () => helpFooter(command));
  if (command.parent && command.commands.length > 0)
    command.helpCommand("help [command]", "Show the help of a command.");
  command.configureOutput({
    outputError: (message, write) => write(visibleText(usageAdvice(message, command, args))),
  });
  for (const option of command.options) takeAnyCase(option);
  for (const sub of command.commands) withHelp(sub, args);
  return command;
}
