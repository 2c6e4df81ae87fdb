/** `mpreg token revoke`, `unrevoke` and `revocations`: manage revoked tokens. */
import type { Command } from "commander";
import type { JWTPayload } from "jose";
import type { Revocation } from "../../../../client/answers.ts";
import { nearestOf } from "../../../../hub-core/base/config/edit-distance.ts";
import { comparedName, storedName } from "../../../../hub-core/base/input/token-name.ts";
import { typedValue } from "../../../../hub-core/base/input/typed-value.ts";
import { REVOCATION_WAIT_MS } from "../../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { isInUse, unknownEffect } from "../../../../lib/losses.ts";
import { callOk, segment, type Target } from "../../../base/api.ts";
import { usageError } from "../../../base/errors.ts";
import { quoted } from "../../../base/quoted.ts";
import { claimsOf } from "../../../base/token-claims.ts";
import { type Consent, guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import { firstOf, someOf, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";
import { lastCopyLosses } from "../catalog/last-copy.ts";
import { registeredAs } from "../catalog/register-guard.ts";
import { lookUp, mustRead, orUnknown, unknownLosses } from "../look-up.ts";
import { awaitSpread, LONGEST_SPREAD_MS, waitOut } from "../spread.ts";

interface RevokeOptions extends TargetOptions, Consent {
  readonly subject?: string;
  readonly reason?: string;
}

const PAGE = "1000";
const MOST_NAMED = 5;
const UNCHECKED =
  "Issued tokens are not recorded, so MPREG cannot verify that such a token exists: check what you typed.";

export function addRevocations(token: Command): void {
  withTarget(
    token
      .command("revoke")
      .argument("[token]", "the token, or its id (jti)")
      .description("Revoke one token, or all tokens of a subject."),
  )
    .option("--subject <name>", "revoke all tokens issued to this subject until now")
    .option("--reason <text>", "the reason, which is kept with the revocation")
    .action(revoke);
  withTarget(token.command("unrevoke").argument("[id]", "id of the token (jti)").description("Undo a revocation."))
    .option("--subject <name>", "undo the revocation of this subject")
    .action(unrevoke);
  withTarget(token.command("revocations").description("List the revocations in force.")).action(list);
}

async function revoke(token: string | undefined, options: RevokeOptions): Promise<void> {
  const { subject, reason } = options;
  const what = { ...named(token, subject), ...(reason !== undefined && { reason }) };
  const target = await resolveTarget(options, "admin");
  if (subject !== undefined)
    await guard(await subjectLosses(target, subject), options, "To revoke one token, give that token or its id");
  else if (isWhole(token))
    await guard(await agentLosses(target, token ?? ""), options, "Give that agent a new token first");
  // `mpreg token` gives each token a UUID, and the ids of other issuers are random too.
  else if (/^\D{1,16}$|@/.test(what.token_id ?? ""))
    await guard(
      [`${what.token_id} looks like a name, but is read as the id of one token, so the tokens of that name stay valid`],
      options,
      `For all of them, use --subject ${quoted(what.token_id ?? "")}`,
    );
  else await guard(await orUnknown(bareIdLosses(target)), options, "To find that out, give the whole token");
  const askedAt = performance.now();
  const revoked = await callOk(target, ({ admin }) => admin.revocations.$post({ header: {}, json: what }));
  await waitOut("the revocation reaches every edge", routingMsOf(revoked, performance.now() - askedAt));
  const whose =
    revoked.subject === undefined ? `token ${revoked.token_id}` : `all tokens of ${revoked.subject} until now`;
  const sentence = `revoked: ${whose}. All hubs and edges enforce this now, but those that are cut off only when they are back.`;
  print(options.json, revoked, () => (isWhole(token) ? sentence : `${sentence}\n${UNCHECKED}`));
  if (subject !== undefined) await warnOfSimilarSubject(target, subject);
}

/**
 * The time for which edges may still route with the token. This machine's clock may be wrong, so it compares only the
 * edge's times. The edge has waited since `revoked_at`, which is much earlier in the answer to a repeated call.
 */
function routingMsOf({ revoked_at, may_route_until }: Revocation, tookMs: DurationMs): DurationMs {
  if (may_route_until === undefined) return 0;
  const wholeMs = Date.parse(may_route_until) - Date.parse(revoked_at);
  return Math.min(wholeMs - Math.min(tookMs, REVOCATION_WAIT_MS), LONGEST_SPREAD_MS);
}

/** A misspelt name leaves the intended tokens valid. The audit log is the only record of names in use. */
async function warnOfSimilarSubject(target: Target, typed: string): Promise<void> {
  const page = await lookUp(target, ({ admin }) => admin.audit.$get({ query: { limit: "200" } }));
  const known = page?.entries?.flatMap(({ subject }) => (subject ? comparedName(subject) : [])) ?? [];
  const similar = known.includes(comparedName(typed)) ? undefined : nearestOf(comparedName(typed), known);
  if (similar !== undefined)
    progress(
      `warning: ${visibleLine(`the latest changes include none by ${typed}, but some by ${similar}. If you mean that name, run mpreg token revoke --subject ${quoted(similar)}`)}`,
    );
}

/** A subject may stand for more than a person. `mpreg token` gives an agent's token the id of its cluster. */
async function subjectLosses(target: Target, typed: string): Promise<string[]> {
  const subject = comparedName(typed);
  const isNamed = (name: string | undefined): boolean => name !== undefined && comparedName(name) === subject;
  if (subject.startsWith("binding:"))
    return [
      `every Worker with the binding ${subject} would lose its services and keys, until you run mpreg token unrevoke --subject ${quoted(subject)}`,
    ];
  const ofAgent = await registeredAs(target, subject).then(
    (cluster) =>
      cluster?.ttl_ms
        ? [`the agent of the cluster ${subject} probably has such a token. That cluster would then lose its clients`]
        : [],
    unknownLosses,
  );
  return [
    ...(isNamed(claimsOf(target.token ?? "")?.sub)
      ? ["the token with which you run this command would be revoked too"]
      : []),
    ...(isNamed(process.env.USER)
      ? [`every token that you have issued without --subject would be revoked, also those that programs use`]
      : []),
    ...ofAgent,
  ];
}

/** Hubs do not record which token an agent uses, so this asks only about a service's last healthy cluster. */
async function agentLosses(target: Target, typed: string): Promise<string[]> {
  const read = typedValue(typed, "token");
  const { clusters } = (read.ok && claimsOf(read.value)) || {};
  const ids = Array.isArray(clusters) ? clusters.slice(0, MOST_NAMED).map(String) : [];
  const losses = ids.map(async (id) => {
    const cluster = await registeredAs(target, id);
    const lost = cluster?.ttl_ms && isInUse(cluster) ? await lastCopyLosses(target, cluster) : [];
    return lost.map((loss) => `${loss}, if the agent of ${id} still uses this token`);
  });
  return Promise.all(losses).then((all) => all.flat(), unknownLosses);
}

/** An id does not reveal the token's clusters, so any agent may use it. */
async function bareIdLosses(target: Target): Promise<string[]> {
  const page = await mustRead(target, ({ api }) => api.clusters.$get({ query: { limit: PAGE } }));
  const ids = page.clusters.filter((cluster) => cluster.ttl_ms && isInUse(cluster)).map(({ cluster_id }) => cluster_id);
  if (ids.length === 0 && !page.next_cursor) return [];
  return [unknownEffect(`an id does not show whether the agent of ${someOf(ids) || "a cluster"} uses this token`)];
}

async function unrevoke(id: string | undefined, options: RevokeOptions): Promise<void> {
  const { token_id, subject } = named(id, options.subject);
  const param = {
    kind: subject === undefined ? "tokens" : "subjects",
    id: segment(storedName(subject ?? token_id ?? "")),
  } as const;
  const target = await resolveTarget(options, "admin");
  await callOk(target, ({ admin }) => admin.revocations[":kind"][":id"].$delete({ param, header: {} }));
  await awaitSpread(target);
  print(
    options.json,
    { path: `${param.kind}/${param.id}` },
    () => "revocation removed: the tokens are valid again until they expire",
  );
  if (subject === undefined) await warnOfRevokedSubjects(target, claimsOf(id?.trim() ?? ""));
}

/** `claims` is null if the user has given only the token's id, which does not reveal its subject. */
async function warnOfRevokedSubjects(target: Target, claims: JWTPayload | null): Promise<void> {
  const page = await lookUp(target, ({ admin }) => admin.revocations.$get({ query: { limit: PAGE } }));
  const subjects = (page?.revocations ?? []).flatMap(({ subject, issued_before_at: until, revoked_at }) => {
    const isCovered =
      comparedName(claims?.sub ?? "") === comparedName(subject ?? "") &&
      (claims?.iat ?? 0) * 1_000 <= Date.parse(until ?? revoked_at);
    return subject !== undefined && (claims === null || isCovered) ? subject : [];
  });
  if (subjects.length === 0) return;
  const names = firstOf(subjects, MOST_NAMED, "").join(", ");
  progress(
    `warning: the token stays revoked ${claims ? "because" : "if"} its subject is ${subjects.length > 1 ? "among " : ""}${names}. Undo that with --subject`,
  );
}

async function list(options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "admin");
  const { revocations } = await callOk(target, ({ admin }) => admin.revocations.$get({ query: { limit: PAGE } }));
  print(options.json, { revocations }, () => {
    if (revocations.length === 0) return "nothing is revoked";
    return table(
      [
        {
          title: "revoked",
          value: ({ subject, token_id: id }) => (subject === undefined ? `token ${id}` : `all of ${subject}`),
        },
        { title: "at", value: ({ revoked_at }) => revoked_at, spare: 1 },
        { title: "forgotten at", value: ({ expires_at }) => expires_at, spare: 2 },
        { title: "reason", value: ({ reason }) => reason },
      ],
      revocations,
    );
  });
}

/** Builds the revocation request. Given a full token, it sends only the token's id and expiry. */
export function named(typed: string | undefined, subject: string | undefined): Omit<Partial<Revocation>, "revoked_at"> {
  if ((typed === undefined) === (subject === undefined)) throw usageError("name a token (or its id), or --subject");
  if (subject !== undefined) return { subject };
  const isToken = isWhole(typed);
  const read = typedValue(typed ?? "", isToken ? "token" : "identifier");
  if (!read.ok) throw usageError(`the token ${read.reason}`);
  const token = read.value;
  if (!isToken) return { token_id: token };
  const claims = claimsOf(token);
  if (claims === null) throw usageError("this looks like an incomplete token: copy the whole token, or give its id");
  if (claims.jti === undefined)
    throw usageError(
      `the token has no id (jti), so it cannot be revoked individually: revoke all tokens of its subject with --subject ${quoted(storedName(String(claims.sub ?? "NAME")))}`,
    );
  return { token_id: claims.jti, ...(claims.exp && { expires_at: new Date(claims.exp * 1_000).toISOString() }) };
}

/** Distinguishes a JWT from a token id. Every JWT starts with `eyJ`, the encoding of `{"`. */
function isWhole(typed: string | undefined): boolean {
  return /\beyJ[^.]*\./.test(typed ?? "");
}
