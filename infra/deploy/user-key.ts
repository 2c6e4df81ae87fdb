import type { Environment } from "../../hub-core/base/config/variables.ts";
import { signingKey } from "../../hub-core/base/input/shared-key.ts";
import { IN_QUOTES, isInQuotes } from "../../hub-core/base/input/typed-value.ts";
import { usageError } from "../base/errors.ts";
import type { Deployable } from "./deployable.ts";

/** The key that signs users' tokens. Empty if the environment lacks it. */
export function userKeyIn(
  { federation, userKey }: Pick<Deployable, "federation" | "userKey">,
  env: Environment,
): string {
  const written = (userKey && env[userKey]) ?? "";
  // A variable that the file names is read like any secret of a file, which loses its quotes.
  const isNamedInFile = federation.settings.security.secretKey !== null;
  if (!isNamedInFile && isInQuotes(written, "secret")) throw usageError(`${userKey} ${IN_QUOTES}`);
  return signingKey(written);
}
