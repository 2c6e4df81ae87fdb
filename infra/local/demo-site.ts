/** The site of the default planet. It has a namespace of its own, so that a user's `mpreg apply` neither meets nor removes it. */
import type { FederationCluster } from "../../hub-core/base/config/index.ts";

const NAMESPACE = "mpreg-demo";
export const DEMO_HOST = "demo.localhost";

/** It declares no clusters, because the emulated ones register themselves. */
export const DEMO_SITES_FILE = `
namespace: ${NAMESPACE}
sites: [{ hosts: [${DEMO_HOST}], service: demo-site }]
services: [{ name: demo-site }]
`;

export function isDemo({ namespace }: FederationCluster): boolean {
  return namespace === NAMESPACE;
}

/** Ids and regions need no escaping, because the federation file allows only letters, digits and `._-` in them. */
export function demoPage({ id, region }: FederationCluster): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>${id} answered</title>
<style>
  body { font: 1.1rem/1.6 system-ui, sans-serif; max-width: 38rem; margin: 15vh auto; padding: 0 1rem }
  html { color-scheme: light dark }
  pre { background: #8882; padding: 0.75rem 1rem; border-radius: 0.4rem; overflow-x: auto }
</style>
<main>
  <p>This is MPREG's demo site. Your request was answered by the cluster</p>
  <h1>${id} in ${region}</h1>
  <p>Kill that region and reload this page. Another cluster answers.</p>
  <pre>mpreg chaos kill ${region}</pre>
  <p>Then bring the region back.</p>
  <pre>mpreg chaos start ${region}</pre>
</main>
</html>
`;
}
