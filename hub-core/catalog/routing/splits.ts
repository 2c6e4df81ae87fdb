/**
 * Traffic splits, which send a share of a service's clients to one version or tag. A hash of the client selects its
 * arm, so the client stays there, even when the arm's share grows.
 */
import type { Arm, Splits } from "../../base/config/hub-config.ts";
import { hasVersion } from "../../base/input/version-range.ts";
import { hash32 } from "../../base/random.ts";
import { DEFAULT_NAMESPACE } from "../../base/types.ts";
import type { OfferedService } from "../../base/wire/catalog.ts";
import type { RouteQuestion } from "./question.ts";

/**
 * A client's assignment in a traffic split. Each arm names a version or tags. If `arm` is null, the client goes to the
 * clusters that match none.
 */
export interface Side {
  readonly arms: readonly Arm[];
  readonly arm: number | null;
}

/** The traits by which a split divides its clusters. */
export type Release = Pick<OfferedService, "version" | "tags">;

/** As a side's `arm`, this joins all sides. */
const WHOLE = -2;
/** As a side's `arm`, this joins all versions that no rollout has stopped or replaced. */
const UNHELD = -3;
const PARTS = 10_000;
/** A smaller side of a split is a rounding error. */
const LEAST_SHARE = 1e-9;

/**
 * Hashes a client into a bucket from 0 to 9999, which is too coarse to identify it. Returns null for an anonymous
 * client.
 */
export function partOf(service: string, client: string | null): number | null {
  return client === null ? null : hash32(`${service}/${client}`) % PARTS;
}

export function splitKey({ namespace, service }: { readonly namespace: string; readonly service: string }): string {
  return `${namespace}/${service}`;
}

/** A split under a name alone applies in every namespace that has no split of its own for the service. */
export function armsOf(splits: Splits, namespace: string, service: string): readonly Arm[] | undefined {
  // Most federations have no split, and building the key would cost them time in every decision.
  for (const _ in splits)
    return splits[splitKey({ namespace, service })] ?? (Object.hasOwn(splits, service) ? splits[service] : undefined);
  return undefined;
}

export function hasRunningSplit(splits: Splits): boolean {
  return Object.values(splits).some(([first]) => first?.canary === "running");
}

/**
 * Assigns the client to a part of the service's traffic split, whatever its filters are. The router leaves a side that
 * has no cluster for the request. A question without a client only avoids withheld and replaced versions.
 */
export function onItsSide(question: RouteQuestion, splits: Splits): RouteQuestion {
  const { namespace, service, decisionId } = question;
  const arms = armsOf(splits, namespace ?? DEFAULT_NAMESPACE, service);
  if (!arms) return question;
  const part = question.part ?? partOf(service, decisionId);
  if (part === null) return { ...question, side: unheldSide(arms) };
  let upTo = 0;
  const arm = arms.findIndex(({ share }) => {
    upTo += share;
    return part < Math.round(upTo * PARTS);
  });
  return { ...question, side: { arms, arm: arm < 0 ? null : arm } };
}

/** True if a cluster's version and tags match the part of the traffic split that the client was assigned to. */
export function isOn({ arms, arm }: Side, release: Release): boolean {
  if (arm === WHOLE) return true;
  const found = armOf(arms, release);
  return arm === UNHELD ? !holdOf(arms[found], arms) : found === (arm ?? -1);
}

/** The index of the first arm that matches, or -1. */
function armOf(arms: readonly Arm[], release: Release): number {
  return arms.findIndex(({ version, tags }) => {
    if (version !== null && !hasVersion(version, release.version)) return false;
    return tags.every((tag) => release.tags.includes(tag));
  });
}

export function wholeSide(arms: readonly Arm[]): Side {
  return { arms, arm: WHOLE };
}

export function isWhole({ arm }: Side): boolean {
  return arm === WHOLE;
}

export function unheldSide(arms: readonly Arm[]): Side {
  return { arms, arm: UNHELD };
}

/** False if a request has a side only in order to avoid the withheld and replaced versions. */
export function hasShare({ arm }: Side): boolean {
  return arm !== UNHELD && arm !== WHOLE;
}

/** The decision of a rollout that keeps clients from the clusters of `arm`, or from those of no arm. */
export function holdOf(arm: Arm | undefined, arms: readonly Arm[]): "stopped" | "replaced" | null {
  if (arm?.canary === "stopped") return "stopped";
  // A rollout that has not recorded which versions it replaced has replaced all others.
  const hasLost = arm ? isReplaced(arm) : arms[0]?.canary === "promoted" && !arms.some(isReplaced);
  return hasLost ? "replaced" : null;
}

/** Why a version may be withheld, from better to worse. A cluster is `unlisted` if it matches no arm of a split whose shares add up to 1. */
export const CAUSES = [null, "unlisted", "no_share", "stopped"] as const;
export type WithheldBy = NonNullable<(typeof CAUSES)[number]>;

export function causeOf(arms: readonly Arm[], release: Release): WithheldBy | null {
  const arm = arms[armOf(arms, release)];
  if (arm?.canary === "stopped") return "stopped";
  // A version that a rollout has replaced has worked until then, so it may serve while its successor is down.
  if (arm) return arm.share === 0 && arm.canary === undefined ? "no_share" : null;
  return isExhaustive(arms.filter(({ canary }) => canary === undefined)) ? "unlisted" : null;
}

/** True if the shares add up to 1. */
function isExhaustive(arms: readonly Arm[]): boolean {
  return sidesOf(arms).every(({ side }) => side.arm !== null);
}

/** The sides that have clients, with their shares. */
export function sidesOf(arms: readonly Arm[]): { readonly side: Side; readonly share: number }[] {
  const rest = { side: { arms, arm: null }, share: 1 - arms.reduce((sum, { share }) => sum + share, 0) };
  const sides = arms.map(({ share }, arm) => ({ side: { arms, arm }, share }));
  return [...sides, rest].filter(({ share }) => share >= LEAST_SHARE);
}

/** True for the side of a running rollout. Its share limits the harm that it can do, so it takes no excess. */
export function isOnTrial({ arms, arm }: Side): boolean {
  return arms[arm ?? -1]?.canary === "running";
}

/** True for the arm of a version that a finished rollout has left without clients. */
export function isReplaced({ canary, share }: Arm): boolean {
  return canary === "promoted" && share === 0;
}

/** The sides to try if a client's own has no eligible cluster. A hotfix comes before the version that was replaced. */
export function fallbacksOf(arms: readonly Arm[]): Side[] {
  return [...(arms.some(isReplaced) ? [{ arms, arm: null }] : []), wholeSide(arms)];
}

/** The client's part of a traffic split, as it appears in a route response. */
export interface SplitAnswer {
  readonly version?: string;
  readonly tags?: readonly string[];
  /** Fraction of the clients that the split sends to this version or these tags. */
  readonly share: number;
  /** False if the client left its side, because no cluster there was eligible or had room for it. */
  readonly kept: boolean;
}

export function splitOf({ arms, arm }: Side, kept: boolean): SplitAnswer {
  const own = arm === null ? undefined : arms[arm];
  if (!own) return { share: Math.round((1 - arms.reduce((sum, { share }) => sum + share, 0)) * PARTS) / PARTS, kept };
  const { version, tags, share } = own;
  return { ...(version !== null && { version }), ...(tags.length > 0 && { tags }), share, kept };
}
