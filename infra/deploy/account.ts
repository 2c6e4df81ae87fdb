/** Chooses the Cloudflare account of a deployment, and reads its subdomain, zones, plan and permissions. */
import type { Role } from "../base/runtime/tokens.ts";
import {
  ABSENT,
  AccountProblem,
  ApiRefusal,
  type CloudflareApi,
  FORBIDDEN,
  LOOK_UP,
  type Persistence,
  unless,
} from "./cloudflare-api.ts";

export interface Account {
  readonly api: CloudflareApi;
  readonly id: string;
  readonly name: string;
  /** The prefix of the account's paths in the API. */
  readonly path: string;
}

export interface Zone {
  readonly id: string;
  readonly name: string;
  readonly status: string;
}

/** The facts by which one of several accounts is recognised. */
export interface Clues {
  readonly id: string | undefined;
  readonly subdomain: string | undefined;
  readonly host: string | undefined;
}

/** The names that the dashboard's page for tokens uses. */
export const PERMISSIONS = {
  scripts: "Account > Workers Scripts > Edit",
  storage: "Account > Workers KV Storage > Edit",
  zones: "Zone > Zone > Read",
  routes: "Zone > Workers Routes > Edit",
  dns: "Zone > DNS > Edit",
  settings: "Zone > Zone Settings > Read",
  certificates: "Zone > SSL and Certificates > Read",
} as const;

export async function chooseAccount(api: CloudflareApi, { id, subdomain, host }: Clues): Promise<Account> {
  const accountOf = (id: string, name: string): Account => ({ api, id, name, path: `/accounts/${id}` });
  if (id) {
    // A token need not be allowed to read the name.
    const found = await api.call<{ name?: string }>("GET", `/accounts/${id}`, undefined, LOOK_UP).catch(() => null);
    return accountOf(id, found?.name ?? id);
  }
  const listed = await api.list<{ id: string; name: string }>("/accounts").catch((error: unknown) => {
    if (!(error instanceof ApiRefusal) || error.status >= 429) throw error;
    throw new AccountProblem(
      `${error.message}\nCheck CLOUDFLARE_API_TOKEN. If the token is valid but may not list accounts, set CLOUDFLARE_ACCOUNT_ID.`,
    );
  });
  const all = listed.map(({ id, name }) => accountOf(id, name));
  if (all.length === 1) return all[0] as Account;
  for (const account of all)
    if (subdomain && (await unless(FORBIDDEN, subdomainOf(account))) === subdomain) return account;
  // A new account does not have the subdomain yet.
  for (const account of all) if (host && (await zoneOf(account, host))?.status === "active") return account;
  if (all.length === 0) throw new AccountProblem("the token lists no account: set CLOUDFLARE_ACCOUNT_ID");
  const choices = all.map(({ id, name }) => `  CLOUDFLARE_ACCOUNT_ID=${id}    # ${name}`);
  throw new AccountProblem([`the token has ${all.length} accounts. Set one of these:`, ...choices].join("\n"));
}

/** Null for an account that has not registered one yet. */
export async function subdomainOf({ api, path }: Account): Promise<string | null> {
  return (await unless(ABSENT, api.call<{ subdomain: string }>("GET", `${path}/workers/subdomain`)))?.subdomain ?? null;
}

export async function registerSubdomain({ api, path }: Account, subdomain: string): Promise<void> {
  await api.call("PUT", `${path}/workers/subdomain`, { subdomain }).catch((error: unknown) => {
    if (!(error instanceof ApiRefusal)) throw error;
    throw new AccountProblem(
      `${error.message}\nIf the name is taken, change workers_subdomain in the federation file.`,
    );
  });
}

/** The zone with the longest name that contains the host. Null if there is none that the token may read. */
export async function zoneOf({ api, id }: Account, host: string): Promise<Zone | null> {
  for (const labels = host.replace("*.", "").split("."); labels.length > 1; labels.shift()) {
    const zones = await unless(FORBIDDEN, api.list<Zone>("/zones", { name: labels.join("."), "account.id": id }));
    if (zones?.[0]) return zones[0];
  }
  return null;
}

/** Null if the token may not read the subscriptions. */
export async function hasPaidPlan({ api, path }: Account): Promise<boolean | null> {
  const all = await unless(
    FORBIDDEN,
    api.list<{ rate_plan?: { id?: string }; state?: string }>(`${path}/subscriptions`),
  );
  const current = all?.filter(({ state }) => state !== "Expired" && state !== "Failed");
  return current?.some(({ rate_plan }) => /workers(?!.*free)/i.test(rate_plan?.id ?? "")) ?? null;
}

/**
 * Whether the token may create something at `path`. A token cannot read its own permissions, so this sends an empty
 * object. The API refuses that as forbidden or as invalid, and creates nothing.
 */
export async function mayCreate({ api }: Account, path: string): Promise<boolean> {
  return (
    (await unless(
      FORBIDDEN,
      unless([400, 404, 422], api.call("POST", path, {})).then(() => true),
    )) ?? false
  );
}

export interface Binding {
  readonly name: string;
  readonly text?: string;
  readonly namespace_id?: string;
  readonly service?: string;
  readonly entrypoint?: string;
  readonly props?: { readonly role?: Role };
}

/** Null if the script is not deployed. */
export async function bindingsOf(
  { api, path }: Account,
  script: string,
  persistence?: Persistence,
): Promise<readonly Binding[] | null> {
  const settings = api.call<{ bindings?: Binding[] }>(
    "GET",
    `${path}/workers/scripts/${script}/settings`,
    undefined,
    persistence,
  );
  const found = await unless(ABSENT, settings);
  return found && (found.bindings ?? []);
}
