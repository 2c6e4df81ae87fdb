/** Reads the value of `config set routing.splits`, which changes the splits of the named services and keeps all others. */
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { callOk, nullOn, segment, type Target } from "../../../base/api.ts";
import { usageError } from "../../../base/errors.ts";
import { progress } from "../../output.ts";
import { suggestion } from "../../parse-name.ts";
import { commandNamespace } from "../../project.ts";
import { checkSetting, entriesOf, settingIn } from "../../settings.ts";
import { similarService } from "../look-up.ts";

export const SPLITS = "routing.splits";

/** By `NAMESPACE/SERVICE`, or by a name alone. In a change, null removes a split. */
export type SplitEntries = Readonly<Record<string, unknown>>;

interface Service {
  readonly namespace: string;
  readonly name: string;
}

export interface SplitChanges {
  /** Each key has its namespace. */
  readonly changes: SplitEntries;
  applyTo(present: unknown): SplitEntries;
}

const HOW_TO_REMOVE = `To remove a split, write null, as in '{"checkout":null}'. mpreg config unset ${SPLITS} returns to the splits of the file`;

export function parseSplits(text: string): SplitEntries {
  const typed = settingIn(SPLITS, text);
  const entries = Object.entries(entriesOf(typed));
  checkSetting(
    SPLITS,
    entries.length === 0 ? typed : Object.fromEntries(entries.filter(([, arms]) => arms !== null)),
    text,
  );
  if (entries.length === 0) throw usageError(`${text} names no service, so it changes nothing. ${HOW_TO_REMOVE}`);
  const [odd] = entries.find(([key]) => !/^[^/]+(\/[^/]+)?$/.test(key)) ?? [];
  if (odd !== undefined) throw usageError(`${odd} is not the name of a service. Expected SERVICE or NAMESPACE/SERVICE`);
  return Object.fromEntries(entries);
}

export async function splitChanges(target: Target, typed: SplitEntries, before: unknown): Promise<SplitChanges> {
  const own = await commandNamespace();
  const names = new Set(Object.keys(typed).map((key) => serviceIn(key)?.name ?? key));
  const offered = (await Promise.all([...names].map((name) => servicesNamed(target, name)))).flat();
  // The clusters of a service with a split may be gone.
  const known = [...offered, ...Object.keys(entriesOf(before)).flatMap((key) => serviceIn(key) ?? [])];
  const named = Object.entries(typed).map(([key, arms]) => ({
    ...(serviceIn(key) ?? { namespace: own ?? onlyNamespaceOf(key, known), name: key }),
    arms,
  }));
  const changes = Object.fromEntries(named.map((each) => [keyOf(each), each.arms]));
  if (Object.keys(changes).length < named.length) throw usageError(`${SPLITS} names a service twice. Keep one entry`);
  const keys = offered.map(keyOf);
  for (const { arms, ...service } of named) {
    const key = keyOf(service);
    const hasSplit = [key, service.name].some((each) => Object.hasOwn(entriesOf(before), each));
    if (arms === null && !hasSplit && before !== undefined)
      progress(`warning: ${key} has no split${suggestion(key, Object.keys(entriesOf(before)))}`);
    if (arms === null || keys.includes(key)) continue;
    const namesakes = offered.filter(({ name }) => name === service.name).map(keyOf);
    const hint = namesakes.length > 0 ? ` (did you mean ${namesakes[0]}?)` : await similarService(target, service.name);
    progress(`warning: no cluster offers ${key}${hint}, so its split has no effect yet`);
  }
  const removed = named.filter(({ arms }) => arms === null).map(({ name }) => name);
  const applyTo = (present: unknown): SplitEntries => {
    // A name alone covers every namespace, so the others need their own entries before it can go.
    const kept = Object.entries(entriesOf(present)).filter(([key]) => !removed.includes(key));
    const heirs = offered
      .filter(({ name }) => removed.includes(name) && Object.hasOwn(entriesOf(present), name))
      .map((service) => [keyOf(service), entriesOf(present)[service.name]]);
    const all = Object.entries({ ...Object.fromEntries([...heirs, ...kept]), ...changes });
    const splits = Object.fromEntries(all.filter(([, arms]) => arms !== null));
    checkSetting(SPLITS, splits, "extended by these entries");
    return splits;
  };
  return { changes, applyTo };
}

async function servicesNamed(target: Target, name: string): Promise<Service[]> {
  const reading = callOk(target, ({ api }) => api.services[":name"].$get({ param: { name: segment(name) } }));
  const found = await nullOn("service_unknown", reading);
  return found?.offered_by.map(({ namespace }) => ({ namespace, name })) ?? [];
}

function onlyNamespaceOf(name: string, known: readonly Service[]): string {
  const namespaces = new Set(known.filter((each) => each.name === name).map(({ namespace }) => namespace));
  const [first = DEFAULT_NAMESPACE] = namespaces;
  if (namespaces.size <= 1) return first;
  const choices = [...namespaces].map((namespace) => keyOf({ namespace, name }));
  throw usageError(`several namespaces have the service ${name}. Name the namespace, as in ${choices.join(" or ")}`);
}

function serviceIn(key: string): Service | undefined {
  const [namespace = "", name] = key.split("/");
  return name === undefined ? undefined : { namespace, name };
}

function keyOf({ namespace, name }: Service): string {
  return `${namespace}/${name}`;
}
