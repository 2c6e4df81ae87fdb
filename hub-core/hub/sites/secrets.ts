/** Hides the secrets of a declaration, and fills them in again. */
import { answered, type Reply, refused } from "../../common/problem.ts";
import { type Declaration, KEPT_SECRET } from "../../sites/declaration.ts";
import { eachOf, type Keys, mappingIn, type Values } from "../../sites/key.ts";
import { TOP_LEVEL } from "../../sites/keys.ts";

/** `place` names the secret by its service, cluster or receiver, so it stays the same when a file is reordered. */
type Replace = (value: unknown, place: string) => unknown;

export function withoutSecrets(declaration: Declaration, marker = KEPT_SECRET): Declaration {
  return replaceSecrets(declaration, () => marker);
}

/** Fills in the values for which `wanted` has `KEPT_SECRET`. */
export function withStoredSecrets(wanted: Declaration, stored: Declaration): Reply<Declaration> {
  const known = new Map<string, unknown>();
  replaceSecrets(stored, (value, place) => {
    known.set(place, value);
    return value;
  });
  const unknown: string[] = [];
  const filled = replaceSecrets(wanted, (value, place) => {
    const secret = value === KEPT_SECRET ? known.get(place) : value;
    if (secret === undefined) unknown.push(place);
    return secret ?? value;
  });
  if (unknown.length === 0) return answered(filled);
  const message = `is ${KEPT_SECRET}, but no value is stored for it`;
  const errors = unknown.map((path) => ({ path, message }));
  return refused(422, "secret_unknown", `${unknown[0]} ${message}. Write the value, or a variable.`, { errors });
}

function replaceSecrets(declaration: Declaration, replace: Replace): Declaration {
  const within = (keys: Keys, values: Values, prefix: string): Values =>
    mapValues(values, (value, name) => {
      const [key, place] = [keys[name], prefix + name];
      // A key that only a newer build knows may be a secret.
      if (!key || (key.isSecret && typeof value === "string")) return replace(value, place);
      if (key.isSecret) return mapValues(value as Values, (each, header) => replace(each, `${place}.${header}`));
      const below = mappingIn(key.schema)?.keys;
      if (!below) return value;
      const ids = Object.keys(below).filter((id) => below[id]?.identifies);
      const list = ids.some((id) => below[id]?.identifies === "in the file") ? name : place;
      return eachOf(value, (entry, index) => {
        const id = ids.map((each) => entry[each]).join(", ") || index;
        return within(below, entry, id === undefined ? `${place}.` : `${list}[${id}].`);
      });
    });
  return within(TOP_LEVEL, declaration, "") as Declaration;
}

function mapValues(values: Values, convert: (value: unknown, name: string) => unknown): Values {
  const present = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(present.map(([name, value]) => [name, convert(value, name)]));
}
