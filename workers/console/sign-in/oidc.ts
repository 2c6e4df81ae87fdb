/** Signs in with OpenID Connect: the authorization code flow with PKCE, as a public client. */
import * as client from "openid-client";
import { linkTo, replaceAddress } from "../address.ts";
import { problemOf } from "../api.ts";
import { BASE_PATH } from "../base-path.ts";
import { type Credentials, enter, keep, leave, refreshToken, refusal, visit } from "../session.ts";
import { CALLBACK, fetchProvider } from "./provider.ts";

/** Holds a `Pending` while the user is at the provider. */
const PENDING_KEY = `mpreg-sign-in${BASE_PATH}`;

interface Pending {
  readonly pkceCodeVerifier: string;
  readonly expectedState: string;
  readonly expectedNonce: string;
  /** The address that the user had opened, such as the link to an incident. */
  readonly returnTo: string;
}

/** Sends the browser to the provider. */
export async function begin(): Promise<void> {
  try {
    if (!isSecureContext) throw new Error("browsers allow it only if the console is opened over https");
    const { config, scope } = await configure();
    const pending: Pending = {
      pkceCodeVerifier: client.randomPKCECodeVerifier(),
      expectedState: client.randomState(),
      expectedNonce: client.randomNonce(),
      returnTo: location.pathname + location.search,
    };
    sessionStorage.setItem(PENDING_KEY, JSON.stringify(pending));
    const url = client.buildAuthorizationUrl(config, {
      redirect_uri: location.origin + linkTo(CALLBACK),
      scope,
      state: pending.expectedState,
      nonce: pending.expectedNonce,
      code_challenge: await client.calculatePKCECodeChallenge(pending.pkceCodeVerifier),
      code_challenge_method: "S256",
    });
    location.assign(url);
  } catch (error) {
    refusal.value = explain(error);
  }
}

/** Exchanges the code in the address for tokens, and returns to the address at which the sign-in began. */
export async function complete(): Promise<void> {
  const answered = new URL(location.href);
  const pending = JSON.parse(sessionStorage.getItem(PENDING_KEY) ?? "null") as Pending | null;
  sessionStorage.removeItem(PENDING_KEY);
  replaceAddress(pending?.returnTo ?? linkTo(""));
  // The user came here through the browser's history, or from another tab.
  if (!pending) return;
  try {
    const { config } = await configure();
    enter(await accepted(await client.authorizationCodeGrant(config, answered, pending)));
  } catch (error) {
    leave(explain(error));
  }
}

let renewal: Promise<void> | null = null;

/** Concurrent calls share one request, because a provider may accept each refresh token only once. */
export function renew(): Promise<void> {
  renewal ??= refresh().finally(() => {
    renewal = null;
  });
  return renewal;
}

async function refresh(): Promise<void> {
  const used = refreshToken() ?? "";
  const during = visit.value;
  try {
    const { config } = await configure();
    const renewed = await accepted(await client.refreshTokenGrant(config, used));
    if (during === visit.value) keep({ ...renewed, refreshToken: renewed.refreshToken ?? used });
  } catch (error) {
    if (during === visit.value) leave(explain(error));
  }
}

async function configure(): Promise<{ config: client.Configuration; scope: string }> {
  const provider = await fetchProvider();
  if (!provider) throw new Error("the federation has no identity provider");
  const config = new client.Configuration(provider.server, provider.client_id, undefined, client.None());
  // The edge accepts plain http only for a provider on loopback.
  if (provider.server.issuer.startsWith("http:")) client.allowInsecureRequests(config);
  return { config, scope: provider.scopes.join(" ") };
}

/**
 * Picks the token in which the edge finds a role. Most providers put groups into the ID token, and their access token
 * may be opaque. Keycloak puts roles only into the access token.
 */
async function accepted({ id_token, access_token, refresh_token }: client.TokenEndpointResponse): Promise<Credentials> {
  const reasons: string[] = [];
  for (const [name, token] of Object.entries({ "ID token": id_token, "Access token": access_token })) {
    if (token === undefined) continue;
    const response = await fetch(`${BASE_PATH}/api/session`, { headers: { authorization: `Bearer ${token}` } });
    if (response.ok) return { token, refreshToken: refresh_token };
    const { status, detail } = await problemOf(response);
    // An access token that is not even valid here is meant for another API, so its refusal explains nothing.
    if (reasons.length === 0 || status === 403) reasons.push(`${name}: ${detail}.`);
  }
  throw new Error(reasons.join(" "));
}

function explain(error: unknown): string {
  if (error instanceof client.AuthorizationResponseError || error instanceof client.ResponseBodyError)
    return `The identity provider refused the sign-in: ${error.error_description ?? error.error}`;
  // The browser reports a refusal by CORS like a network failure.
  if (error instanceof TypeError)
    return `The identity provider cannot be reached from this page. It must allow the origin ${location.origin}`;
  const { message, cause } = error as Error;
  return `The sign-in failed. ${cause instanceof Error ? cause.message : message}`;
}
