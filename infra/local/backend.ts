/** The process that emulates a region's clusters. It serves each under its own path and keeps it registered. */
import { setTimeout as sleep } from "node:timers/promises";
import type { FederationCluster } from "../../hub-core/base/config/index.ts";
import { messageOf } from "../base/errors.ts";
import { runAsChild } from "../base/runtime/child-process.ts";
import { listen } from "../base/runtime/listen.ts";
import { ownToken, type Signing } from "../base/runtime/tokens.ts";
import { clusterServer } from "./cluster-server.ts";
import { arrivalMs, awaitCatalog, keepRegistered } from "./registration.ts";

export interface BackendConfig {
  readonly region: string;
  readonly port: number;
  readonly edgeUrl: string;
  readonly signing: Signing;
  readonly clusters: readonly FederationCluster[];
}

export interface BackendReady {
  readonly url: string;
}

runAsChild<BackendConfig, BackendReady>(async ({ region, port, edgeUrl, signing, clusters }) => {
  const { server, inFlight } = clusterServer(region, clusters);
  const url = `http://127.0.0.1:${await listen(server, port)}`;
  // An operator could not register a demo cluster again once its service has request_headers.
  const token = (): Promise<string> => ownToken(signing, "admin");
  const catalog = awaitCatalog({ edgeUrl, token });
  for (const [index, cluster] of clusters.entries()) {
    const agent = {
      cluster,
      edgeUrl,
      token,
      url: `${url}/c/${cluster.id}`,
      inFlight: () => inFlight(cluster.id),
    };
    // Only log a rejected registration, so that the other clusters keep running.
    void catalog
      .then(() => sleep(arrivalMs(index, clusters.length)))
      .then(() => keepRegistered(agent))
      .catch((error: unknown) => {
        console.error(`${cluster.id}: ${messageOf(error)}`);
      });
  }
  return { url };
});
