/**
 * The options and the result of `miniflareFederation`. They import nothing, because the package has no other declarations
 * of this folder, and Miniflare's own types would need `@types/node` in every project that uses `mpreg/testing`.
 */

export interface MiniflareFederationOptions {
  /** A federation file, with the same default as in `startFederation`. Its `clusters` and `latency` are not used. */
  readonly topology?: string | URL;
  /** Further variables for every region, such as `MPREG_LOG_LEVEL`. The federation file may name them too. */
  readonly variables?: Readonly<Record<string, string>>;
  /** The base URL of each region, for a test that serves the Workers itself. The Workers then open no ports. */
  readonly urls?: Readonly<Record<string, string>>;
}

/** An entry of Miniflare's option `workers`. */
export interface RegionWorker {
  config: {
    /** `mpreg-REGION`, as on Cloudflare. */
    name: string;
    compatibilityDate: string;
    compatibilityFlags: string[];
    manifest: { mainModule: string; modules: Record<string, { type: "esm"; contents: string }> };
    env: Record<
      string,
      | { type: "text"; value: string }
      | { type: "durable-object"; worker: string; exportName: string }
      | { type: "kv"; id: string }
      | { type: "network"; allow: string[]; tlsOptions: { trustBrowserCas: boolean } }
    >;
    exports: Record<string, { type: "durable-object"; storage: "sqlite" }>;
  };
  dev: { unsafeDirectSockets: { host: string; port: number }[] };
}

export type VitestOptions = {
  workers: {
    name: string;
    compatibilityDate: string;
    compatibilityFlags: string[];
    modules: { type: "ESModule"; path: string; contents: string }[];
    bindings: Record<string, string>;
    kvNamespaces: Record<string, string>;
    durableObjects: Record<string, { className: string; useSQLite: boolean }>;
    serviceBindings: Record<
      string,
      string | { network: { allow: string[]; tlsOptions: { trustBrowserCas: boolean } } }
    >;
  }[];
  serviceBindings: { FEDERATION: string };
};

/** Each method resolves when the change is in effect. The hubs notice it a moment later. */
export interface RegionFaults {
  /** Stops the region's edge and hubs at once, and the clusters that `startFederation` runs for it. */
  killRegion(region: string): Promise<void>;
  /** Starts a killed region with the data that it had. */
  startRegion(region: string): Promise<void>;
  /** Blocks the traffic between `region` and `other`, or all other regions. Clients still reach both sides. */
  cutRegion(region: string, other?: string): Promise<void>;
  /** Ends the cut between `region` and `other`, or all other regions. */
  healRegion(region: string, other?: string): Promise<void>;
}

/** In Cloudflare's vitest plugin, `env.FEDERATION` has the type `Fetcher & FederationControls`. */
export interface FederationControls extends RegionFaults {
  /**
   * Starts the hubs, and resolves when every group accepts writes. Unless a region is cut off, it also waits up to 30 s
   * until the hubs have each other's records. In Node, call it after `await miniflare.ready`.
   */
  ready(): Promise<void>;
}

export interface MiniflareFederation extends FederationControls {
  /** One Worker for each region, with its edge and its hubs. */
  readonly workers: RegionWorker[];
  /** A token with the role `admin`. */
  readonly token: string;
  readonly tokens: Readonly<Record<"viewer" | "operator" | "admin", string>>;
  /** The base URL of each region's edge. It answers while Miniflare runs. */
  readonly regions: Readonly<Record<string, string>>;
  /** The option `miniflare` of Cloudflare's vitest plugin. It gives tests the binding `FEDERATION`. */
  readonly vitest: VitestOptions;
}
