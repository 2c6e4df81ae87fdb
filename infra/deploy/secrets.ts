/** Reads deployment secrets from the environment. Reports contain only their names. */
import { LEAST_KEY_LENGTH } from "../../hub-core/base/config/hub-config.ts";
import { bareKey } from "../../hub-core/base/input/shared-key.ts";

type Environment = Readonly<Record<string, string | undefined>>;

export interface Secret {
  readonly name: string;
  readonly state: "set" | "missing" | "too short";
}

/**
 * Reports each secret as set, missing or too short. `keys` names the secrets that sign tokens, which have a minimum
 * length.
 */
export function secretStates(names: readonly string[], keys: readonly string[], env: Environment): Secret[] {
  const stateOf = (name: string, value: string): Secret["state"] =>
    value === "" ? "missing" : keys.includes(name) && value.length < LEAST_KEY_LENGTH ? "too short" : "set";
  return names.map((name) => ({ name, state: stateOf(name, bareKey(env[name] ?? "")) }));
}

/** Name of the variable for the previous key, which stays valid during a rotation. */
export function previousOf(name: string): string {
  return `${name}_PREVIOUS`;
}

/** Values of the named secrets and of their `_PREVIOUS` variants. Unset variables are omitted. */
export function secretValues(names: readonly string[], env: Environment): Readonly<Record<string, string>> {
  const all = names.flatMap((name) => [name, previousOf(name)]);
  return Object.fromEntries(
    all.map((name) => [name, env[name]]).filter((entry): entry is [string, string] => !!entry[1]),
  );
}
