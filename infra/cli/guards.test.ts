/** Every command has a row here, which says what guards it, or why it can lose nothing. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../base/layout.ts";
import { commandTree, pathOf } from "./help.ts";
import { PART_NAMES, programFor } from "./program.ts";

const MISTAKES = "test/planet/mistakes.planet.ts";
const DEPLOY = "test/deploy/deploy.planet.ts";
const SERVERS = "addons/servers/commands/servers.mocked.test.ts";
const FILES = "infra/cli/overwritten.isolated.test.ts";
const PROJECT = "infra/cli/open-project.isolated.test.ts";
const COMMANDS = "infra/cli/commands";
const HUBS = `${COMMANDS}/hub-losses.isolated.test.ts`;
const KEYS = `${COMMANDS}/state/key-guards.test.ts`;
const CONFIG = `${COMMANDS}/operate/config.test.ts`;

/** The possible loss, and the file and the beginning of the title of the test that shows the guard. */
const GUARDED: Record<string, readonly [loss: string, file: string, title: string]> = {
  init: ["the project of a folder above", PROJECT, "init in a subfolder asks"],
  plan: ["the files of another federation", FILES, "plan --write guards"],
  deploy: ["a bound Worker's role or region", DEPLOY, "a deployment names the Worker whose binding"],
  "rolling-update": ["a bound Worker's role", DEPLOY, "a rolling update uses the folder's file, and guards"],
  destroy: ["all data, and bound Workers", DEPLOY, "destroy names each bound Worker"],
  verify: ["an unrelated file", FILES, "verify guards an unrelated file"],
  register: ["a copy's namespace, services or fields, or its visitors", MISTAKES, "register with %s does not replace"],
  agent: ["another service's last copy", PROJECT, "%s asks before it replaces the last copy"],
  expose: ["another service's last copy", PROJECT, "%s asks before it replaces the last copy"],
  "clusters drain": ["the last healthy copy", MISTAKES, "clusters %s keeps the last copy"],
  "clusters remove": ["the last healthy copy", MISTAKES, "clusters %s keeps the last copy"],
  "clusters maintenance": ["another window", MISTAKES, "a window replaces a longer one only"],
  "services promote": ["a healthy active cluster", `${COMMANDS}/preview.test.ts`, "a promotion that loses"],
  apply: ["services, clusters, sites and receivers", MISTAKES, "apply and rollback remove nothing"],
  rollback: ["services, clusters, sites and receivers", MISTAKES, "apply and rollback remove nothing"],
  "state put": ["a key's type, fields, lease or lock", KEYS, "state put is guarded"],
  "state delete": ["a held lock", KEYS, "state delete is guarded"],
  "proposals create": ["a key's type, fields, lease or lock", KEYS, "proposals create is guarded"],
  "leases revoke": ["the lease's keys", KEYS, "leases revoke is guarded"],
  "config set": ["other entries, writes or registrations", CONFIG, "config set is guarded"],
  "config unset": ["the entries of a setting", CONFIG, "config unset is guarded"],
  "canary clear": ["the hold on a bad version", `${COMMANDS}/sites/canary.test.ts`, "canary clear is guarded"],
  "maintenance on": ["the site's other hosts", `${COMMANDS}/sites/maintenance.test.ts`, "maintenance on is guarded"],
  "dns pause": ["the removal of a dead address", `${COMMANDS}/sites/dns.test.ts`, "dns pause and resume are guarded"],
  "dns resume": ["records edited by hand", `${COMMANDS}/sites/dns.test.ts`, "dns pause and resume are guarded"],
  "token revoke": [
    "the tokens of others, or the agent of a last copy",
    `${COMMANDS}/setup/revocations.test.ts`,
    "token revoke --subject is",
  ],
  drain: ["the hub of some clusters", HUBS, "drain and shutdown guard clusters"],
  shutdown: ["the last hubs, or a region's keys", HUBS, "shutdown guards the last hubs"],
  "regions remove": ["hubs, keys and heartbeats", HUBS, "regions remove names the hubs"],
  "hubs remove": ["data that only the hub has", HUBS, "hubs remove guards data"],
  backup: ["an unrelated file", FILES, "backup guards an unrelated file"],
  restore: ["keys, clusters and sites", `${COMMANDS}/operate/restore.test.ts`, "--replace everything guards"],
  "keep-log": ["the other logs", `${COMMANDS}/operate/keep-log-steps.test.ts`, "the replicas of other logs are named"],
  "chaos kill": ["the last healthy copy", `${COMMANDS}/operate/chaos.mocked.test.ts`, "chaos kill guards"],
  "servers remove": ["the last healthy copy", SERVERS, "servers remove and replace guard"],
  "servers replace": ["the last healthy copy", SERVERS, "servers remove and replace guard"],
  "servers ports": ["the ports that it does not name", SERVERS, "servers ports guards"],
  "rotate-key": ["the heartbeats of agents", SERVERS, "servers ports guards"],
};

/** The commands that change something without asking, by the reason. */
const SAFE: Record<string, readonly string[]> = {
  "It only adds something, or brings it back.": [
    ...["clusters undrain", "undrain", "services readmit", "regions add", "servers add", "maintenance off"],
    ...["leases grant", "leases renew", "token unrevoke", "chaos heal", "chaos start"],
  ],
  "It only asks for a check or a message.": ["clusters check", "notifications test"],
  "It concerns only the item that it names.": ["proposals vote", "proposals withdraw", "incidents"],
  "The hub refuses to replace a split or a running canary.": ["canary start"],
  "It is an emergency brake, whose answer says if no cluster is left.": ["canary stop"],
  "It waits for the key, and never overwrites it.": ["lock"],
  "It refuses to leave stored data behind without --leave-behind.": ["start", "start-node"],
  "It refuses another server's file, keys or disk.": ["join"],
  "It ends only the local planet, and keeps its data.": ["stop"],
  "It changes only the named links of a local planet, until chaos heal.": ["chaos cut", "chaos slow", "chaos loss"],
  "It writes only into a temporary planet of its own.": ["dr-drill"],
};

const READING = [
  ...["status", "console", "logs", "watch", "audit", "topology", "network-test", "route", "replay", "simulate"],
  ...["clusters list", "clusters show", "services list", "services show", "hubs list", "hubs show", "regions list"],
  ...["state get", "state list", "state watch", "leases list", "leases show", "proposals list", "proposals show"],
  ...["servers list", "config get", "chaos show", "sites", "traffic", "requests", "dns list", "notifications list"],
  ...[
    "canary status",
    "export",
    "validate-config",
    "servers authority",
    "token issue",
    "token jwks",
    "token revocations",
  ],
  ...["completion bash", "completion zsh", "completion fish"],
];

const programs = await Promise.all(PART_NAMES.map((name) => programFor([name])));
const commands = programs
  .flatMap((program, i) => commandTree(program.commands.find((each) => each.name() === PART_NAMES[i]) ?? program))
  .filter((command) => command.commands.length === 0);
const namesOf = (some: typeof commands): string[] => some.map((each) => pathOf(each).replace("mpreg ", "")).sort();
const CHANGING = [...Object.keys(GUARDED), ...Object.values(SAFE).flat()];

test("every command has exactly one row", () => {
  expect([...CHANGING, ...READING].sort()).toEqual(namesOf(commands));
});

test("the commands that change something accept --yes, and no others do", () => {
  const accepting = commands.filter(({ options }) => options.some(({ long }) => long === "--yes"));
  expect(namesOf(accepting)).toEqual(CHANGING.toSorted());
});

test.each(Object.entries(GUARDED))("a test shows the guard of %s", (_, [, file, title]) => {
  expect(readFileSync(join(ROOT, file), "utf8")).toContain(`"${title}`);
});
