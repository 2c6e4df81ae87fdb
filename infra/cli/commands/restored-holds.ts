/** A backup is often taken during maintenance or a pause of DNS, and restored long after it. */
import type { BackupDocument } from "../../backup/documents.ts";
import { callOk, type Target } from "../../base/api.ts";

/** Names the holds of a restored document, except those that the federation shows as ended. */
export async function holdsIn({ groups }: BackupDocument, target: Target): Promise<string[]> {
  const saved = groups.flatMap(({ declarations = [] }) => declarations);
  const paused = saved.flatMap(({ pauses = [] }) => pauses.map(({ host }) => host));
  const closed = saved.flatMap(({ closures = [] }) => closures.map(({ host }) => host));
  if (paused.length + closed.length === 0) return [];
  // A warning must not stop a restore halfway.
  const [dns, listed] = await Promise.all([
    callOk(target, ({ api }) => api["dns-records"].$get({ query: {} })).catch(() => null),
    callOk(target, ({ api }) => api.sites.$get({ query: {} })).catch(() => null),
  ]);
  return [
    ...paused
      .filter((host) => !dns?.hosts.some((each) => each.host === host && each.state !== "paused"))
      .map((host) => `the backup has ${host} paused. To let it fail over, run mpreg dns resume ${host}`),
    ...closed
      .filter((host) => !listed?.sites.some((site) => site.hosts.includes(host) && !site.maintenance_since))
      .map((host) => `the backup has ${host} in maintenance. To open it, run mpreg maintenance off ${host}`),
  ];
}
