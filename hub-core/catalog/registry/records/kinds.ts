/** The kinds of record that one hub carries. Rules are found by key, because a withdrawal does not name a kind. */
import { invariant } from "../../../base/types.ts";
import { CORE_KINDS, type RecordBody, type Rumor, rulesOf } from "../../../base/wire/catalog.ts";
import { type FeatureRecord, type RecordKind, type RecordRules, slotKey } from "../../../base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";

export class Kinds {
  readonly features: readonly RecordKind[];
  /** By the only key of a kind, or by the prefix of its keys. */
  readonly #byKey = new Map<string, RecordRules | RecordKind>();

  constructor(features: readonly RecordKind[]) {
    this.features = features;
    const core: readonly RecordRules[] = Object.values(CORE_KINDS);
    const names = new Set(Object.keys(CORE_KINDS));
    const tags = new Set(core.map(({ tag }) => tag));
    for (const kind of core) this.#byKey.set(prefixOf(kind), kind);
    for (const kind of features) {
      const { name, tag, since, lifetime, recovery } = kind;
      const prefix = prefixOf(kind);
      invariant(
        !names.has(name) && !tags.has(tag) && !this.#byKey.has(prefix),
        `${name} has its own name, tag and key`,
      );
      invariant(tag === (tag & 0xff), `the tag of ${name} is one byte`);
      invariant(since <= NEWEST_VERSION, `NEWEST_VERSION covers ${name}`);
      invariant(
        recovery !== "withdraw" || lifetime === "withdrawable",
        `${name} is withdrawn only if it is withdrawable`,
      );
      names.add(name);
      tags.add(tag);
      this.#byKey.set(prefix, kind);
      invariant(this.at(slotKey(kind, 0)) === kind, `the key of ${name} has a slash only before its slot`);
    }
  }

  /** Under the key of a kind that a later version adds, only withdrawals arrive. */
  at(key: string): RecordRules | RecordKind {
    return this.#byKey.get(key.slice(0, key.indexOf("/") + 1) || key) ?? CORE_KINDS.withdrawn;
  }

  isDurable(key: string): boolean {
    return this.at(key).isStored;
  }

  /** True for the placeholder of a record that passed through a hub too old to decode it. */
  isUncarried({ key, body }: Pick<Rumor, "key" | "body">): boolean {
    return body.kind === "withdrawn" && this.at(key).lifetime !== "withdrawable";
  }

  fits(key: string, body: RecordBody): boolean {
    if (body.kind === "withdrawn") return !this.isUncarried({ key, body });
    const keys = rulesOf(body).key;
    if (typeof keys === "string") return key === keys;
    if ("fits" in keys) return keys.fits(key, body);
    const slot = slotOf(contentOf(body));
    return slot < keys.slots && key === `${keys.prefix}${slot}`;
  }

  /** Returns a feature's record as the log holds it. */
  carry(record: FeatureRecord): Omit<Rumor, "origin" | "seq"> {
    const of = this.features.find(({ name }) => name === record.kind);
    invariant(of !== undefined, `the hub was given the kind ${record.kind}`);
    return {
      key: slotKey(of, slotOf(record)),
      priority: of.priority,
      expiresAt: of.expiry === "never" ? null : of.expiry.timeOf(record),
      body: { kind: "carried", of, record },
    };
  }
}

/** Returns the value to which the rules of a record apply. */
export function contentOf(body: RecordBody): FeatureRecord {
  return body.kind === "carried" ? body.record : body;
}

export function withContent(body: RecordBody, content: object): RecordBody {
  return (body.kind === "carried" ? { ...body, record: content } : content) as RecordBody;
}

function prefixOf({ key }: RecordRules): string {
  return typeof key === "string" ? key : key.prefix;
}

function slotOf(record: object): number {
  return "slot" in record ? Number(record.slot) : 0;
}
