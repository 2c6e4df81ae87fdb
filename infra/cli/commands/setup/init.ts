/** `mpreg init`: writes the files that the other commands then find. For a site, it asks what the flags leave open. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline/promises";
import { domainToASCII } from "node:url";
import { type Command, Option } from "commander";
import { firstRoster, OWN_SECRETS_TEXT, serversSummary } from "../../../../addons/servers/commands/init-servers.ts";
import { placeOf } from "../../../../addons/servers/commands/parse-server.ts";
import { joinFileOf } from "../../../../addons/servers/deploy/join-file.ts";
import { writeRoster } from "../../../../addons/servers/deploy/roster.ts";
import { firstSitesText } from "../../../../addons/servers/deploy/sites-text.ts";
import type { Declaration } from "../../../../hub-core/services/declaration/declaration.ts";
import { parseSitesFile } from "../../../../hub-core/services/files/sites-file.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import { ROSTER_FILE } from "../../../base/layout.ts";
import { refuseUnwritable } from "../../../base/runtime/files.ts";
import { PERMISSIONS } from "../../../deploy/account.ts";
import { deployable } from "../../../deploy/deployable.ts";
import { deployableSites } from "../../../deploy/deployable-sites.ts";
import {
  type Answers,
  type Copy,
  federationName,
  federationText,
  keysText,
  localHostOf,
  needsOwnName,
  sitesText,
} from "../../../deploy/first-files.ts";
import { type Consent, guard } from "../../guard.ts";
import { hideAndReport } from "../../hide-secrets.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print, progress } from "../../output.ts";
import { FEDERATION_FILE, projectAbove, SECRETS_FILE, SITES_FILE } from "../../project.ts";
import { jsonOption } from "../../target.ts";
import { webAddress } from "../../web-address.ts";
import { type FederationOptions, initFederation } from "./init-federation.ts";

interface InitOptions extends FederationOptions, Consent {
  /** One name, or a list of them. */
  readonly host?: string;
  readonly trialHost?: string;
  readonly copy?: readonly string[];
  readonly server?: readonly string[];
  readonly port?: string;
  readonly check?: string;
  readonly delivery?: string;
}

const DELIVERIES = `proxy: a Worker sends each visitor to the nearest copy, and retries at once. Each request is billed.
dns:   DNS names the healthy copies, and changes within 45 s. About 5 USD a month at any traffic.`;

const OTHER_KINDS =
  "For your Worker, run mpreg init --worker --namespace NAME. For a federation alone, run mpreg init --federation.";

export function initCommand(command: Command): Command {
  const ofSites = ["host", "trialHost", "copy", "server", "port", "check", "delivery"];
  return command
    .addOption(
      new Option(
        "--worker",
        "write a federation, and bind the Worker of this folder to it, or else an example",
      ).conflicts([...ofSites, "federation"]),
    )
    .addOption(
      namespaceFilter("with --worker or --federation, the namespace of this folder's commands and of a new binding"),
    )
    .addOption(new Option("--federation", "write only a federation, without a Worker or a site").conflicts(ofSites))
    .option(
      "--host <name>",
      "the site's host name; repeat it for several",
      (typed: string, earlier: string | undefined) => (earlier ? `${earlier},${typed}` : typed),
    )
    .option("--trial-host <name>", "a second host name, under which you try the site first", once("--trial-host"))
    .option("--copy <place=url...>", "the copies of the application, each with its city, airport or cloud region")
    .addOption(
      new Option(
        "--server <place=address...>",
        "run MPREG on these servers of yours, instead of on Cloudflare",
      ).conflicts(["copy", "name", "delivery"]),
    )
    .option("--port <port>", "with --server, the application's port on each server's loopback", once("--port"))
    .option("--check <path>", "a page that shows whether a copy works (default: /)", once("--check"))
    .option(
      "--delivery <proxy|dns>",
      "whether visitors pass a Worker, or DNS leads them to the copies at a fixed price (default: proxy)",
      once("--delivery"),
    )
    .option(
      "--name <name>",
      "the federation's name, which becomes part of its scripts' names (default: from the host, the namespace or the folder)",
      once("--name"),
    )
    .addOption(jsonOption())
    .action(init);
}

function once(flag: string): (typed: string, earlier: string | undefined) => string {
  return (typed, earlier) => {
    if (earlier !== undefined && earlier !== typed) throw usageError(`${flag} is given twice: keep one`);
    return typed;
  };
}

async function init(typed: InitOptions): Promise<void> {
  if (typed.namespace !== undefined && !typed.worker && !typed.federation)
    throw usageError("--namespace needs --worker or --federation. A site's namespace is a key of its sites file");
  await guardNesting(typed);
  if (typed.worker || typed.federation) return initFederation(typed);
  const present = [FEDERATION_FILE, SITES_FILE, SECRETS_FILE, ROSTER_FILE].filter((file) => existsSync(file));
  if (present.length > 0)
    throw usageError(
      `this folder already has ${present.join(", ")}: edit the files, or use an empty folder. To add what a Worker or a federation lacks, give --worker or --federation`,
    );
  await refuseUnwritable(FEDERATION_FILE);
  if (typed.server || typed.port) return initServers(typed);
  const options = typed.host && typed.copy ? typed : await asked(typed);
  const answers = answersOf(options);
  warnAbout(answers.copies);
  const federation = federationText(answers);
  const sites = sitesText(answers);
  const declaration = declarationOf(sites);
  const planned = deployable(federation, FEDERATION_FILE).federation;
  const { obstacles, warnings } = deployableSites([declaration], planned);
  for (const obstacle of obstacles) progress(`warning: to deploy, you need ${obstacle}`);
  for (const warning of warnings) progress(`warning: ${warning}`);

  await hideAndReport("site");
  await writeFile(SECRETS_FILE, secretsText(answers), { flag: "wx", mode: 0o600 });
  await writeFile(SITES_FILE, sites, { flag: "wx" });
  await writeFile(FEDERATION_FILE, federation, { flag: "wx" });
  const regions = planned.regions.map(({ id }) => id);
  const body = {
    name: answers.name,
    hosts: answers.hosts,
    regions,
    files: [SITES_FILE, FEDERATION_FILE, SECRETS_FILE],
  };
  print(typed.json, body, () => summary(answers, regions, Boolean(options.trialHost)));
}

/** A second project has other keys, and by default the same scripts, so it is rarely meant. */
async function guardNesting(consent: Consent): Promise<void> {
  const above = projectAbove();
  if (above === undefined || ![FEDERATION_FILE, ROSTER_FILE].some((file) => existsSync(join(above, file)))) return;
  const loss = `this folder would get a federation of its own, so its commands would no longer reach the one in ${above}`;
  await guard([loss], consent, `To complete that project, run the command in ${above}/`);
}

async function initServers(typed: InitOptions): Promise<void> {
  if (!typed.server) throw usageError("--port needs --server PLACE=ADDRESS. With --copy, the port is part of the URL");
  if (!typed.host) throw usageError("--server needs --host, the site's host name");
  if (!typed.port) throw usageError("--server needs --port, on which the application listens on each server");
  const { hosts, check } = answersOf(typed);
  const roster = firstRoster(typed.server, typed.port, hosts);
  const sites = firstSitesText(hosts, check, roster);
  declarationOf(sites);
  await hideAndReport("servers");
  await writeFile(SECRETS_FILE, OWN_SECRETS_TEXT, { flag: "wx", mode: 0o600 });
  await writeFile(SITES_FILE, sites, { flag: "wx" });
  await writeRoster(roster);
  const regions = roster.servers.map(({ name }) => name);
  const files = [SITES_FILE, SECRETS_FILE, ROSTER_FILE, ...roster.servers.map(joinFileOf)];
  print(typed.json, { hosts, regions, files }, () => serversSummary(roster, hosts));
}

function declarationOf(sites: string): Declaration {
  const parsed = parseSitesFile(sites, { DNS_TOKEN: "unused" }, () => ({ ok: false, reason: "no page is named" }));
  if (!parsed.ok) throw usageError(parsed.errors.map(({ message }) => message).join("\n"));
  return parsed.value.declaration;
}

function answersOf({ host = "", trialHost, copy = [], check = "/", name, delivery = "" }: InitOptions): Answers {
  const hosts = [...new Set(hostsOf(host, "--host"))];
  if (trialHost) {
    if (deliveryOf(delivery) === "dns")
      throw usageError(
        "with --delivery dns, all hosts move at once: give the trial host as --host, and add the others later",
      );
    const trial = hostOf(trialHost, "--trial-host");
    if (hosts.includes(trial)) throw usageError("--trial-host must differ from --host");
    hosts.push(trial);
  }
  const named = federationName(name ?? hosts[0]?.replace(/^www\.|\.[^.]+$/g, "") ?? "");
  if (named === "") throw usageError("--name needs a Latin letter or a digit");
  const copies = copy.flatMap(separateCopies).flatMap(copiesOf);
  const known = [...hosts, ...copies.map(({ url }) => new URL(url).hostname)];
  return { name: named, hosts, copies, check: pathOf(check, known), delivery: deliveryOf(delivery) };
}

function deliveryOf(typed: string): Answers["delivery"] {
  const delivery = typed.trim().toLowerCase() || "proxy";
  if (delivery === "proxy" || delivery === "dns") return delivery;
  throw usageError(`the delivery ${typed} is unknown: expected proxy or dns`);
}

function warnAbout(copies: readonly Copy[]): void {
  const repeated = copies.find(({ url }, i) => copies.findIndex((other) => other.url === url) !== i);
  if (repeated) progress(`warning: two copies have the URL ${repeated.url}, so they fail together`);
  if (copies.length === 1) progress("warning: with one copy, visitors have nowhere to go when it fails");
}

/** Splits `London=URL,Paris=URL`. A comma before the first URL belongs to the place, as in `Portland, ME=URL`. */
function separateCopies(typed: string): string[] {
  const [, first, rest] =
    /^([^=]+=[^=,;\s]+(?:[,;\s]+(?=[^=,;\s]*[.:][\w/])[^=,;\s]+)*)[,;\s]+(?![^=]*:\/\/)([^=]+=.+)$/s.exec(typed) ?? [];
  return first === undefined || rest === undefined ? [typed] : [first, ...separateCopies(rest)];
}

/** Accepts a pasted URL, also without its scheme. Each copy is checked at its own address, so only the path counts. */
function pathOf(typed: string, hosts: readonly string[]): string {
  const [, scheme, first = "", rest = ""] = /^(https?:\/\/)?([^/?#]*)(.*)$/is.exec(typed.trim()) ?? [];
  if (scheme || hosts.includes(first.toLowerCase()) || /^localhost$|:\d+$/.test(first))
    return rest.replace(/^\/?/, "/");
  if (/\w\.\w/.test(first) && rest.startsWith("/"))
    throw usageError(`--check ${typed}: ${first} may be a host or a folder. Write ${rest} or /${first}${rest}`);
  return `${first}${rest}`.replace(/^\/?/, "/");
}

/** An empty list has one empty item, so that it is refused like any other mistake. */
function itemsOf(list: string): string[] {
  return list.match(/[^\s,;]+/g) ?? [""];
}

function hostsOf(typed: string, flag: string): string[] {
  return itemsOf(typed).map((host) => hostOf(host, flag));
}

/** Accepts a pasted URL. */
function hostOf(typed: string, flag: string): string {
  const host = domainToASCII(typed.trim().replace(/^https?:\/\/|\.?\/?$/gi, ""));
  if (/^(\*\.)?[a-z\d-]+(\.[a-z\d-]+)+$/.test(host) && !/[/:?#]/.test(typed.replace(/^\s*https?:\/\/|\/\s*$/gi, "")))
    return host;
  throw usageError(
    `${`${flag} ${typed}`.trim()}: expected a host name without a port or a path, such as www.shop.example`,
  );
}

/** Several URLs are several copies in one place. */
function copiesOf(typed: string): Copy[] {
  const [, place, url] = /^(?![^=]*:\/\/)([^=]+)=(.+)$/s.exec(typed) ?? [];
  if (place === undefined || url === undefined)
    throw usageError(`--copy ${typed}: expected a place and a URL, such as London=https://london.shop.example`);
  const { coordinates } = placeOf(place);
  return itemsOf(url).map((each) => ({ url: webAddress(each, "--copy"), place: place.trim(), coordinates }));
}

/** Asks for what the flags leave open. */
async function asked(typed: InitOptions): Promise<InitOptions> {
  if (!process.stdin.isTTY)
    throw usageError(
      `cannot ask without a terminal. ${OTHER_KINDS}\nFor a site, give --host, and --copy PLACE=URL for each copy, or --port and --server PLACE=ADDRESS for each server`,
    );
  // Examples stand for the open answers, so that a mistake is found while it can still be corrected.
  const verify = (given: InitOptions): Declaration =>
    declarationOf(
      sitesText(answersOf({ host: "site.invalid", copy: ["London=copy.invalid"], ...typed, check: "/", ...given })),
    );
  verify({});
  if (!typed.host && !typed.copy) progress(`These questions set up a site, and Ctrl-C ends them. ${OTHER_KINDS}`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  /** Repeats the question until `check` accepts the answer. A flag's value counts as the first answer. */
  const ask = async (question: string, check: (answer: string) => unknown, flag?: string): Promise<string> => {
    for (let given: string | undefined = flag; ; given = undefined) {
      const answer: string =
        given ??
        (await terminal.question(`${question} `).catch(() => {
          throw new CommandError("nothing was written");
        }));
      try {
        check(answer.trim());
        return answer.trim();
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        progress(error.message);
      }
    }
  };
  try {
    const host =
      typed.host ??
      (await ask("The site's host name:", (answer) => verify({ host: hostsOf(answer, "the host").join() })));
    const trialHost =
      typed.trialHost ??
      (deliveryOf(typed.delivery ?? "") === "dns" ? "" : undefined) ??
      (await ask(
        "A second host name to try it under (Enter for none):",
        (answer) => answer && verify({ host, trialHost: hostOf(answer, "the host") }),
      ));
    const copy = [...(typed.copy ?? [])];
    while (!typed.copy) {
      const question = `The URL of copy ${copy.length + 1}${copy.length > 0 ? " (Enter if there is no more)" : ""}:`;
      const url = await ask(
        question,
        (answer) =>
          (answer || copy.length === 0) &&
          verify({ copy: itemsOf(answer).map((each) => `London=${webAddress(each, "the URL")}`) }),
      );
      if (url === "") break;
      const place = await ask("Its city, airport or cloud region:", (answer) => {
        placeOf(answer);
        verify({ copy: [...copy, `${answer}=${url}`] });
      });
      copy.push(`${place}=${url}`);
    }
    const verifyCheck = (check: string): Declaration => verify({ host, trialHost, copy, check });
    const check = await ask("A page that shows whether a copy works [/]:", verifyCheck, typed.check);
    const known = { ...typed, host, trialHost, copy, check };
    if (trialHost || typed.delivery) return known;
    progress(DELIVERIES);
    return { ...known, delivery: await ask("The delivery [proxy]:", (delivery) => verify({ ...known, delivery })) };
  } finally {
    terminal.close();
  }
}

function secretsText({ delivery }: Answers): string {
  return `${keysText()}# Add the variables that ${SITES_FILE} names, and a token for mpreg deploy.
CLOUDFLARE_API_TOKEN=
${delivery === "dns" ? `# The hubs store this token. Give it only ${PERMISSIONS.zones} and ${PERMISSIONS.dns}.\nDNS_TOKEN=\n` : ""}`;
}

/** Many cities share a name, and the wrong one would send visitors to the wrong copy. */
function whereIs({ url, place }: Copy): string {
  const { label: meant, others, matched } = placeOf(place);
  const isAmbiguous = matched === "city" && others.length > 0;
  return `  ${url} is in ${meant}${isAmbiguous ? ` (for another ${place}, write a place such as "${others[0]}")` : ""}`;
}

function summary({ name, hosts, copies, delivery }: Answers, regions: readonly string[], hasTrial: boolean): string {
  const trial = hasTrial ? hosts.at(-1) : undefined;
  const isDirect = delivery === "dns";
  const mpreg = "  npx --no-install mpreg";
  return [
    `wrote ${SITES_FILE}: your site and its servers`,
    ...copies.map(whereIs),
    ...copies
      .filter(needsOwnName)
      .slice(0, 1)
      .map(({ url }) =>
        isDirect
          ? `  ${url} must accept ${hosts[0]} as its own name`
          : `  host_header is endpoint, because Cloudflare reaches ${url} only under its own name`,
      ),
    `wrote ${FEDERATION_FILE}: the regions ${regions.join(", ")}, of which any one may fail`,
    `wrote ${SECRETS_FILE}: keys, which git ignores. Keep a copy`,
    "",
    // A local planet would change the real DNS records.
    ...(isDirect
      ? []
      : [
          `To try it on this machine, at http://${localHostOf(name)}:8080:`,
          `${mpreg} start --detach`,
          `${mpreg} apply`,
          `${mpreg} stop`,
        ]),
    "To estimate the bill for 20 requests a second, with delivery by proxy and by DNS:",
    `${mpreg} plan --site-rps 20`,
    `To put it on Cloudflare, add CLOUDFLARE_API_TOKEN${isDirect ? " and DNS_TOKEN" : ""} to ${SECRETS_FILE}, and run:`,
    ...(trial
      ? [`${mpreg} deploy --only-host ${trial}`, `When that works, move ${hosts.slice(0, -1).join(", ")}:`]
      : []),
    `${mpreg} deploy`,
  ].join("\n");
}
