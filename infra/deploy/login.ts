/** Finds the account that wrangler would use for a federation, with wrangler's credentials and settings. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import { type Account, chooseAccount } from "./account.ts";
import { CloudflareApi } from "./cloudflare-api.ts";
import type { Deployable } from "./deployable.ts";
import { readEditedConfig } from "./repository-files.ts";
import { previousOf } from "./secrets.ts";
import { sharedSettings } from "./site-script.ts";
import { wranglerLogin } from "./wrangler.ts";

/** The variables that wrangler must not see. */
export function hiddenOf({ secrets }: Deployable): string[] {
  return secrets.flatMap((name) => [name, previousOf(name)]);
}

/** Null if the user has no token and has not logged in. */
export async function findAccount(
  deployable: Deployable,
  report: (line: string) => void,
  { siteHost, profile }: { readonly siteHost?: string | undefined; readonly profile?: string | undefined } = {},
): Promise<Account | null> {
  const { env } = process;
  const { federation } = deployable;
  const token = env.CLOUDFLARE_API_TOKEN?.trim();
  const login = token ? { token } : await wranglerLogin(hiddenOf(deployable), profile);
  if (login === null) return null;
  const edited = await readEditedConfig(deployable);
  const own = edited?.federation === federation.name ? sharedSettings({ env: {}, ...edited.edited }) : {};
  const isFedRamp = (own.compliance_region ?? env.CLOUDFLARE_COMPLIANCE_REGION) === "fedramp_high";
  const base = env.CLOUDFLARE_API_BASE_URL || `https://api${isFedRamp ? ".fed" : ""}.cloudflare.com/client/v4`;
  const api = new CloudflareApi(base, login, (seconds) => report(`Cloudflare's API is busy: waiting ${seconds} s`));
  const variable = (env.CLOUDFLARE_ACCOUNT_ID ?? env.CF_ACCOUNT_ID)?.trim();
  const id = (own.account_id as string | undefined) ?? variable;
  if (variable && variable !== id)
    report(`warning: CLOUDFLARE_ACCOUNT_ID is ignored, because ${edited?.file} names the account ${id}`);
  const host = siteHost ?? URL.parse(federation.regions[0]?.url ?? "")?.hostname;
  return chooseAccount(api, { id, subdomain: subdomainIn(federation), host });
}

export function subdomainIn({ regions, gateway }: Federation): string | undefined {
  const urls = [...regions.map(({ url }) => url), gateway?.url];
  return urls.flatMap((url) => /\.([^.]+)\.workers\.dev\/?$/.exec(url ?? "")?.[1] ?? [])[0];
}
