/** Advice for a token that an edge has refused. It depends on where the command got the token. */

import { existsSync } from "node:fs";
import { passToken, type Target } from "../base/api.ts";
import { inProject } from "../base/project-folder.ts";
import { readText } from "../base/runtime/files.ts";
import type { Role } from "../base/runtime/tokens.ts";
import { parseSecrets } from "../deploy/secrets-file.ts";
import { FEDERATION_FILE, projectFederation, SECRETS_FILE } from "./project.ts";

type Advice = NonNullable<Target["tokenAdvice"]>;

const GET_FILE = `copy ${SECRETS_FILE} from the machine that has deployed the federation, or pass a token with --token or MPREG_TOKEN`;
const IF_LOST = 'if no copy is left, see "If the secrets file is lost" in docs/operation/SECURITY.md';

/** `maySign` means that the command may have a key of its own for this edge. */
export function givenTokenAdvice(origin: "--token" | "MPREG_TOKEN", role: Role, maySign: boolean): Advice {
  return (roleFlags = role) => [
    `the token came from ${origin}. Create a suitable one with npx --no-install mpreg token --role ${roleFlags}`,
    ...(maySign ? [`without ${origin}, the command signs its own token for this folder's federation`] : []),
  ];
}

/** The command signs no token for a URL that its folder does not name. `planet` is the URL of the local planet. */
export function foreignUrlAdvice(planet: string | undefined): Advice {
  const file = projectFederation();
  const reason = file && `${file} has no region with this URL, so the command has signed no token for it`;
  const local = planet && `without --url and MPREG_URL, the command signs its own token for the planet at ${planet}`;
  return (roleFlags) => [...[local ?? reason].filter((line) => line !== undefined), ...passToken(roleFlags)];
}

/** `userKey` names the variable that has the project's signing key. */
export async function signedTokenAdvice(userKey: string | null): Promise<Advice> {
  const secrets = inProject(SECRETS_FILE);
  const federation = inProject(FEDERATION_FILE);
  if (userKey === null)
    return () => [
      `${federation} names no secret key to sign with. Pass your issuer's token with --token or MPREG_TOKEN`,
    ];
  const key = process.env[userKey];
  if (!key) {
    const fault = existsSync(secrets) ? `${secrets} has no ${userKey}` : `${secrets} is missing`;
    return () => [`the command cannot sign a token, because ${fault}`, GET_FILE, IF_LOST];
  }
  const inFile = parseSecrets(await readText(secrets).catch(() => ""), {}).values.get(userKey);
  const signed = (origin: string): string =>
    `the command signed the token with ${origin}. That key and the section security of ${federation} must be those of the deployment`;
  if (inFile === key) return () => [signed(`${userKey} from ${secrets}`), GET_FILE, IF_LOST];
  const remedy = inFile
    ? `unset ${userKey} to use the key in ${secrets}`
    : `correct the variable, or unset it and ${GET_FILE}`;
  return () => [signed(`the environment variable ${userKey}`), remedy];
}
