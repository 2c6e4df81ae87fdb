/** Warns about the paths of the API that lead around a site's host, where its firewall rules and its sign-in apply. */
import { HARMLESS_PATHS, type OpenPath, type SecurityConfig } from "../../hub-core/base/config/settings.ts";

const EXPOSES: Readonly<Record<OpenPath, string | null>> = {
  "/health": null,
  "/api/route": "list the addresses of your servers with /api/route and DNS",
  "/proxy": "reach your application through /proxy, past a site's firewall",
  "/openapi.json": null,
};

/** A federation without sites may have public routes on purpose. */
export function openPathWarnings({ open }: Pick<SecurityConfig, "open">, hasSites: boolean): string[] {
  const exposed = open.flatMap((path) => EXPOSES[path] ?? []);
  if (exposed.length === 0 || !hasSites) return [];
  const kept = open.filter((path) => HARMLESS_PATHS.includes(path)).join(", ");
  return [
    `without a token, anybody can ${exposed.join(", and ")}. To close that, set security.authorization.open to [${kept}] in the federation file`,
  ];
}
