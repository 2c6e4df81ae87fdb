/** The parts of the sign-in with an identity provider that are needed before its library is loaded. */

import type { ProviderDescription } from "../../edge/handlers/console/provider.ts";
import { problemOf, Refused } from "../api.ts";
import { BASE_PATH } from "../base-path.ts";

/** The path below `/console/` to which the provider sends the user back. */
export const CALLBACK = "signed-in";

/** Null if the federation has no provider. */
export async function fetchProvider(): Promise<ProviderDescription | null> {
  const response = await fetch(`${BASE_PATH}/console/provider.json`);
  if (!response.ok) throw new Refused(await problemOf(response));
  return response.json();
}
