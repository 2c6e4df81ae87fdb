/** `mpreg proposals`: list, create, vote on and withdraw proposals. */
import { type Command, Option } from "commander";
import type { Proposal } from "../../../../client/answers.ts";
import { scopeOf } from "../../../../client/state.ts";
import type { EdgeApi } from "../../../../client/typed.ts";
import { callOk, type InputOf, segment } from "../../../base/api.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { quoted } from "../../../base/quoted.ts";
import type { Consent } from "../../guard.ts";
import { hubAt } from "../../hubs-named.ts";
import { describedValue, givenValue, type ValueOptions, withValue } from "../../key-value.ts";
import { print } from "../../output.ts";
import { share, wholeNumber } from "../../parse-number.ts";
import { DAY_MS, durationMs } from "../../parse-time.ts";
import { mpregLine } from "../../shell.ts";
import { table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { groupOf, shortValue } from "../values.ts";
import { guardWrite, peek } from "./key-guards.ts";
import { warnIfOutside, warnOfNewKey } from "./key-hints.ts";
import { idempotency } from "./state.ts";

interface ListOptions extends TargetOptions {
  readonly state?: "active" | "decided";
  readonly group?: string;
  readonly limit?: string;
}

interface CreateOptions extends TargetOptions, ValueOptions, Consent {
  readonly ballot?: boolean;
  readonly group?: string;
  readonly threshold?: string;
  readonly timeout?: string;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
  readonly idempotencyKey?: string;
}

interface VoteOptions extends TargetOptions {
  readonly as?: string;
  readonly reason?: string;
  readonly idempotencyKey?: string;
}

interface WithdrawOptions extends TargetOptions {
  readonly idempotencyKey?: string;
}

/** The request timeout exceeds the hubs' default proposal timeout, so that the result arrives first. */
const UNTIL_DECIDED = { timeoutMs: 30_000 };

export function proposalsCommand(proposals: Command): Command {
  const part = (name: string, description: string): Command =>
    withTarget(proposals.command(name).description(description));
  withTarget(proposals.command("list", { isDefault: true }).description("List the proposals, newest first."))
    .addOption(new Option("--state <state>", "only proposals in this state").choices(["active", "decided"]))
    .option("--group <group>", "only proposals of this group, global or a region")
    .option("--limit <n>", "the most entries to list")
    .action(list);
  part("show", "Show one proposal and its votes.").argument("<id>", "id of the proposal").action(show);
  withValue(
    part("create", "Propose a value for a key.")
      .argument("<key>", "name of the key")
      .argument("[value]", "text or JSON"),
  )
    .option("--ballot", "let the hubs vote, instead of committing it at once")
    .option("--group <group>", "the group that decides, global or a region (default: global)")
    .option("--threshold <share>", "share of the voters that must agree, at least a majority")
    .option("--timeout <time>", "how long the proposal stays open, such as 10m")
    .option("--if-version <n>", "commit only if the key has this version")
    .option("--if-absent", "commit only if the key does not exist")
    .option("--idempotency-key <key>", "a retry with the same key is applied only once")
    .action(create);
  part("vote", "Vote on behalf of a hub.")
    .argument("<id>", "id of the proposal")
    .argument("<yes|no>", "the vote")
    .option("--as <hub>", "the hub that votes (default: the nearest voter)")
    .option("--reason <text>", "the reason, which is shown with the vote")
    .option("--idempotency-key <key>", "a retry with the same key is applied only once")
    .action(vote);
  part("withdraw", "Withdraw a proposal that is still pending.")
    .argument("<id>", "id of the proposal")
    .option("--idempotency-key <key>", "a retry with the same key is applied only once")
    .action(withdraw);
  return proposals;
}

async function list(options: ListOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const group = options.group && (await groupOf(target, options.group));
  const query = { state: options.state, group, limit: options.limit };
  const page = await callOk(target, ({ api }) => api.consensus.proposals.$get({ query }));
  print(options.json, page, () => {
    if (page.proposals.length === 0) return "no proposals";
    const more = page.next_cursor === null ? "" : "\nand more: --limit shows up to 1000";
    return `${proposalTable(page.proposals)}${more}`;
  });
}

async function show(id: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const proposal = await callOk(target, ({ api }) =>
    api.consensus.proposals[":id"].$get({ param: { id: segment(id) } }),
  );
  print(options.json, proposal, () => details(proposal));
}

async function create(key: string, typed: string | undefined, options: CreateOptions): Promise<void> {
  const given = proposalBody(key, await givenValue(typed, options), options);
  const target = await resolveTarget(options, "operator");
  const body = options.group === undefined ? given : { ...given, group: await groupOf(target, options.group) };
  const input = { header: idempotency(options.idempotencyKey), json: body };
  const scope = scopeOf({ scope: body.group });
  const isOutside = await warnIfOutside(key);
  const peeked = await peek(target, key, scope);
  const { shown } = peeked;
  const hidden = shown?.type && `${key} is an eventual key (${shown.type}), which a strong key would hide from readers`;
  await guardWrite(key, peeked, body.value, options, hidden ? [hidden] : []);
  const proposal = await callOk(target, ({ api }) => api.consensus.proposals.$post(input), UNTIL_DECIDED);
  print(options.json, proposal, () => {
    if (proposal.state === "rejected" || proposal.state === "expired") return outcome(proposal);
    const lines = [outcome(proposal), `value: ${describedValue(proposal.value)}`];
    if (proposal.state === "committed") return lines.join("\n");
    const line = mpregLine(`proposals vote ${quoted(proposal.proposal_id)} yes --as HUB`, options.stateDir);
    return [...lines, `vote on it: ${line}`].join("\n");
  });
  if (proposal.state === "rejected" || proposal.state === "expired") process.exitCode = EXIT.failed;
  else if (!shown && !isOutside && !key.startsWith("mpreg/")) await warnOfNewKey(target, key, body.value, { scope });
}

async function vote(id: string, typed: string, options: VoteOptions): Promise<void> {
  const choice = typed.trim().toLowerCase();
  if (choice !== "yes" && choice !== "no") throw usageError(`vote yes or no, not ${typed}`);
  const target = await resolveTarget(options, "operator");
  const hub = options.as === undefined ? undefined : await hubAt(target, options.as);
  const input = { param: { id: segment(id) }, header: idempotency(options.idempotencyKey) };
  const json = { vote: choice, reason: options.reason } as const;
  const proposal = await callOk(target, ({ api }) => api.consensus.proposals[":id"].votes.$post({ ...input, json }), {
    ...UNTIL_DECIDED,
    hub,
  });
  print(options.json, proposal, () => outcome(proposal));
}

async function withdraw(id: string, options: WithdrawOptions): Promise<void> {
  // Use the admin role, because the proposal may be a federation decision.
  const target = await resolveTarget(options, "admin");
  const input = { param: { id: segment(id) }, header: idempotency(options.idempotencyKey) };
  const proposal = await callOk(target, ({ api }) => api.consensus.proposals[":id"].$delete(input), UNTIL_DECIDED);
  print(options.json, proposal, () => outcome(proposal));
}

export function proposalBody(
  key: string,
  value: unknown,
  options: Omit<CreateOptions, keyof TargetOptions>,
): InputOf<EdgeApi["api"]["consensus"]["proposals"]["$post"]>["json"] {
  const { threshold, timeout, ifVersion, ifAbsent } = options;
  if (ifVersion !== undefined && ifAbsent) throw usageError("--if-version and --if-absent exclude each other");
  const version = ifVersion === undefined ? undefined : wholeNumber(ifVersion, "--if-version", { least: 1 });
  return {
    kind: options.ballot ? "ballot" : "write",
    key,
    value,
    ...(threshold === undefined ? {} : { threshold: share(threshold, "--threshold") }),
    ...(timeout === undefined
      ? {}
      : { timeout_ms: durationMs(timeout, "--timeout", { leastMs: 100, mostMs: 30 * DAY_MS }) }),
    ...(version === undefined ? {} : { expect: { version } }),
    ...(ifAbsent ? { expect: { version: 0 } } : {}),
  };
}

function yes({ votes }: Proposal): number {
  return votes.filter((one) => one.vote === "yes").length;
}

function proposalTable(list: readonly Proposal[]): string {
  return table(
    [
      { title: "proposal", value: (one) => one.proposal_id },
      { title: "group", value: (one) => one.group },
      { title: "kind", value: (one) => one.kind, spare: 2 },
      { title: "key", value: (one) => one.key },
      { title: "value", value: (one) => shortValue(one.value), spare: 4 },
      { title: "state", value: (one) => one.state },
      {
        title: "votes",
        value: (one) => (one.kind === "ballot" ? `${yes(one)}/${one.required_votes}` : null),
        align: "right",
      },
      { title: "created", value: (one) => one.created_at, spare: 1 },
      { title: "decided", value: (one) => one.decided_at, spare: 3 },
    ],
    list,
  );
}

function outcome(one: Proposal): string {
  const of = `${one.proposal_id} in ${one.group}`;
  const why = one.reason === undefined ? "" : `: ${one.reason}`;
  switch (one.state) {
    case "pending": {
      const votes = one.kind === "ballot" ? `, ${yes(one)} of ${one.required_votes} votes` : "";
      return `${of} is pending${votes}, until ${one.expires_at}`;
    }
    case "committed":
      return `${of} is committed${one.index == null ? "" : `, index ${one.index}`}${why}`;
    default:
      return `${of} is ${one.state}${why}`;
  }
}

function details(one: Proposal): string {
  const lines = [
    outcome(one),
    `  ${one.kind} of ${one.key} by ${one.proposer}: ${shortValue(one.value)}`,
    `  threshold ${one.threshold}, ${counted(one.required_votes, "vote")} needed${one.voters ? ` of ${one.voters.join(", ")}` : ""}`,
    `  created ${one.created_at}, ${one.decided_at ? `decided ${one.decided_at}` : `expires ${one.expires_at}`}`,
  ].map((line) => wrapped(line, "    "));
  if (one.votes.length === 0) return lines.join("\n");
  const votes = table(
    [
      { title: "hub", value: (each) => each.hub_id },
      { title: "vote", value: (each) => each.vote },
      { title: "by", value: (each) => each.by, spare: 1 },
      { title: "at", value: (each) => each.at, spare: 2 },
      { title: "reason", value: (each) => each.reason },
    ],
    one.votes,
  );
  return [...lines, "", votes].join("\n");
}
