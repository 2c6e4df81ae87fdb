/** A backup lists the windows beside its clusters, with a checksum of their own. The files have had this form since 0.5.0. */
import { type Backup, checksumOf, checksumOfPage } from "./schemas.ts";

export async function separateWindows(backup: Backup): Promise<Backup> {
  if (!backup.clusters) return backup;
  const all = backup.clusters.entries;
  const entries = all.flatMap(({ registration: { cluster_id }, windows }) => (windows ? { cluster_id, windows } : []));
  if (entries.length === 0) return backup;
  const page = { ...backup.clusters, entries: all.map(({ windows: _, ...entry }) => entry) };
  return {
    ...backup,
    clusters: { ...page, checksum: await checksumOfPage(page) },
    cluster_windows: { entries, checksum: await checksumOf(entries) },
  };
}

export function joinWindows(backup: Backup): Backup {
  const { clusters, cluster_windows } = backup;
  if (!clusters || !cluster_windows) return backup;
  const byId = new Map(cluster_windows.entries.map(({ cluster_id, windows }) => [cluster_id, { windows }]));
  const entries = clusters.entries.map((entry) => ({ ...entry, ...byId.get(entry.registration.cluster_id) }));
  return { ...backup, clusters: { ...clusters, entries } };
}
