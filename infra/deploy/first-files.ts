/** Renders the federation file, the sites file and the keys of `mpreg init`. */
import { Document, isSeq } from "yaml";
import { areasNear } from "../../hub-core/base/config/index.ts";
import { escapeTexts } from "../../hub-core/base/config/to-text.ts";
import type { Coordinates } from "../../hub-core/base/types.ts";
import { sitesFileSchema } from "../../hub-core/services/files/sites-file.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { hasProxiedPort, isInZone } from "../../lib/proxy/overrides.ts";
import { freshKey } from "../base/runtime/secrets.ts";

export interface Copy {
  readonly url: string;
  /** As the sites file accepts it. */
  readonly place: string;
  readonly coordinates: Coordinates;
}

export interface Answers {
  readonly name: string;
  readonly hosts: readonly string[];
  readonly copies: readonly Copy[];
  /** The path of the health check. */
  readonly check: string;
  readonly delivery?: "proxy" | "dns" | undefined;
}

/** The fewest regions of which a majority remains when one is lost. */
const REGIONS = 3;
const YEAR_SECONDS = 365 * 86_400;

export const FIRST_SECURITY = {
  authentication: { service_token_expiry: YEAR_SECONDS },
};

/** Failover by DNS does not wait until a hub counts as failed, so hubs can probe each other at every fourth beat. */
const QUIET = { membership: { probe_interval: "34s" }, gossip: { anti_entropy_interval: "5m" } };

export function federationText({ name, copies, delivery }: Answers): string {
  const places = copies.map(({ coordinates }) => coordinates);
  // A script is named after its region, so the federation's name keeps two projects in one account apart.
  const regions = areasNear(places, REGIONS).map(({ hint, coordinates }) => ({
    id: `${name}-${hint}`,
    coordinates,
    location_hint: hint,
  }));
  const hubs = [
    { id: "global-hub", region: regions[0]?.id, hub_tier: "global" },
    ...regions.map(({ id, location_hint }) => ({
      id: `hub-${location_hint}`,
      region: id,
      hub_tier: "regional",
      parent_hub: "global-hub",
    })),
  ];
  const file = new Document({
    federation: { name, profile: "economy" },
    regions,
    hubs,
    security: FIRST_SECURITY,
    ...(delivery === "dns" && QUIET),
  });
  if (delivery === "dns")
    annotate(file, ["membership"], "Fewer calls between hubs. With delivery: proxy, remove membership and gossip.");
  file.commentBefore =
    " Where MPREG itself runs: in three regions near your servers, of which any one may fail.\n You need not edit this file. Renaming anything in it after a deployment leaves data behind.";
  annotate(file, ["security", "authentication"], "An agent's token may last a year.");
  return oneLineEach(file, [["regions"], ["hubs"]]);
}

export function sitesText({ name, hosts, copies, check, delivery }: Answers): string {
  const labels = copies.map(({ place }) => label(place));
  const clusters = copies.map(({ url, place }, i) => {
    const isUnique = labels[i] !== "" && labels.indexOf(label(place)) === i;
    return { id: `web-${isUnique ? labels[i] : i + 1}`, place, endpoints: [url] };
  });
  const direct = {
    dns: { provider: "cloudflare", token: "DNS_TOKEN" },
    sites: [{ hosts, service: "web", delivery }],
    services: [{ name: "web", host_header: "site", check, clusters }],
  };
  const file = new Document(
    delivery === "dns"
      ? direct
      : {
          sites: [{ hosts: [...hosts, localHostOf(name)], service: "web" }],
          services: [
            {
              name: "web",
              host_header: copies.some(needsOwnName) ? "endpoint" : "site",
              affinity: "cookie",
              drain_time: "30s",
              check,
              clusters,
            },
          ],
        },
  );
  file.commentBefore =
    " Your site and its servers. After a change, run mpreg apply. For a new host or server, run mpreg deploy.";
  escapeTexts(file, sitesFileSchema);
  return oneLineEach(file, [["sites"], ["services", 0, "clusters"]]).replace(
    /^ {2}token: DNS_TOKEN$/m,
    `  token: "\${DNS_TOKEN}"`,
  );
}

/** Hosting platforms that find an application by the name that they gave it. */
const PLATFORMS =
  `amplifyapp.com appspot.com awsapprunner.com azurecontainerapps.io azurestaticapps.net azurewebsites.net
  cloudfront.net cloudfunctions.net deno.dev deno.net firebaseapp.com fly.dev github.io gitlab.io herokuapp.com hf.space
  koyeb.app netlify.app ngrok.app ngrok.io ngrok-free.app on.aws ondigitalocean.app onrender.com pages.dev
  pythonanywhere.com r2.dev railway.app replit.app run.app storage.googleapis.com trycloudflare.com ts.net vercel.app
  web.app windows.net workers.dev`.split(/\s+/);
const NAMED_AT_AWS = /(^|\.)(s3|execute-api)[.-].*amazonaws\.com$/;

export function needsOwnName({ url }: Pick<Copy, "url">): boolean {
  const { host, isPublic, isBare } = endpointOf(url);
  if (NAMED_AT_AWS.test(host) || PLATFORMS.some((domain) => isInZone(host, domain))) return true;
  // Cloudflare reaches other ports only under the copy's own name.
  return isPublic && !isBare && !hasProxiedPort(new URL(url));
}

/** The host under which `mpreg start` serves the site. Browsers resolve it without set-up. */
export function localHostOf(name: string): string {
  return `${name}.localhost`;
}

/** Leaves room for `mpreg-tunnels-` and for a region in the 63 characters of a script's name. */
const MAX_NAME_LENGTH = 40;

/** Empty if the text has no Latin letter and no digit. */
export function federationName(text: string): string {
  return label(label(text).slice(0, MAX_NAME_LENGTH));
}

export function keysText(): string {
  return `# Keep a copy of this file in a safe place. Whoever has it administers the federation.
JWT_SECRET_KEY=${freshKey()}
MPREG_PEER_KEY=${freshKey()}
`;
}

/** Reduces text to what a script's name may contain. */
export function label(text: string): string {
  const words = text
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .match(/[a-z0-9]+/g);
  return (words ?? []).join("-");
}

function annotate(file: Document, path: readonly string[], comment: string): void {
  Object.assign(file.getIn(path) as object, { commentBefore: ` ${comment}` });
}

export function oneLineEach(file: Document, lists: readonly (readonly (string | number)[])[]): string {
  for (const path of lists) {
    const list = file.getIn(path);
    if (isSeq<object>(list)) for (const item of list.items) Object.assign(item, { flow: true });
  }
  return file.toString({ lineWidth: 0 });
}
