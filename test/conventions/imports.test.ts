import { dirname, matchesGlob } from "node:path";
import { describe, expect, test } from "vitest";
import { OLDEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { isTest, type SourceFile, sourceFile, sourceFiles } from "./source-files.ts";

/** Each part of an add-on follows the rules of the folder that it extends, as if it lay at the path on the right. */
const ADDON_PLACES: readonly (readonly [RegExp, string])[] = [
  [/^addons\/(\w+)\/(?:formats|protocol)\//, "lib/$1/"],
  [/^addons\/tunnels\/(?:gateway\/|edge\/(?=send))/, "workers/tunnels/"],
  [/^addons\/tunnels\/edge\//, "workers/edge/tunnels/"],
  [/^addons\/(\w+)\/edge\//, "workers/edge/handlers/$1/"],
  [/^addons\/(\w+)\/agent\//, "infra/agent/$1/"],
  [/^addons\/kubernetes\//, "infra/agent/kubernetes/"],
  [/^addons\/\w+\/commands\//, "infra/cli/commands/"],
  [/^addons\/servers\/cli\//, "infra/cli/"],
  [/^addons\/servers\/mesh\//, "infra/base/mesh/"],
  [/^addons\/servers\/node\//, "infra/node/"],
  [/^addons\/servers\/deploy\//, "infra/deploy/servers/"],
];

function placeOf(path: string): string {
  const [part, place] = ADDON_PLACES.find(([each]) => each.test(path)) ?? ["", ""];
  return path.replace(part, place);
}

const topOf = (path: string): string => placeOf(path).split("/")[0] as string;
const folderOf = (path: string): string => placeOf(path).split("/").slice(0, 2).join("/");
const addonOf = (path: string): string | undefined => /^addons\/([^/]+)/.exec(path)?.[1];

/** The other top folders that each top folder may import. */
const ALLOWED: Record<string, readonly string[]> = {
  "hub-core": [],
  lib: ["hub-core"],
  "durable-objects": ["lib", "hub-core"],
  workers: ["durable-objects", "lib", "hub-core"],
  client: ["lib", "hub-core"],
  infra: ["client", "lib", "hub-core"],
  examples: ["client"],
};

const CORE = Object.keys(ALLOWED);

/** The only places outside `addons` that import an add-on, and the add-ons that each may import. */
const ENTRY_POINTS: Readonly<Record<string, readonly string[]>> = {
  // The tables of routes load an add-on at its first request.
  "workers/edge/dispatch/routes.ts": ["consul", "dns"],
  "workers/edge/dispatch/direct/look-up.ts": ["consul"],
  "workers/edge/features.ts": ["tunnels"],
  // An endpoint may be a tunnel, so whatever sends a request to an endpoint needs them.
  "workers/base/proxy/transport.ts": ["tunnels"],
  "workers/edge/hub-client/context.ts": ["tunnels"],
  "workers/edge/apply/trials.ts": ["tunnels"],
  "workers/edge/handlers/admin/diagnostics/experiments.ts": ["tunnels"],
  // The agent opens the tunnels of its cluster, and gives its cached answers the lifetime of a DNS record.
  "infra/agent/agent.ts": ["tunnels"],
  "infra/agent/stale-cache.ts": ["dns"],
  // A server's runtime reaches clusters through the mesh.
  "infra/base/runtime/{origin-relay,site-processes}.ts": ["servers"],
  "infra/deploy/bill/expected-bill.ts": ["tunnels"],
  // The command starts the agent's parts, and reaches a federation on own servers.
  "infra/cli/{program,agent-main}.ts": ["servers", "tunnels"],
  "infra/cli/commands/catalog/agent.ts": ["consul", "dns", "kubernetes"],
  "infra/cli/verify/tunnels.ts": ["tunnels"],
  "infra/cli/{target,commands/*/{apply,cluster-waits,console,init,status-faults,token,validate-config}}.ts": [
    "servers",
  ],
};

const EXCEPTIONS = [
  // The console is a client like any other, which runs in browsers.
  { from: "workers/console/", to: "client/" },
  // A node's site process runs the site Worker's code, and calls the gateway as that Worker does.
  { from: "addons/servers/node/site/", to: "workers/site/" },
  { from: "addons/servers/node/site/", to: "addons/tunnels/gateway/" },
  // Hono derives the client's types from the routes. No code is imported.
  { from: "client/typed.ts", to: "workers/edge/app.ts" },
];

/** The layers of the core, lowest first. */
const LAYERS = [
  "base",
  "protocols",
  "catalog",
  "migrations",
  "admin",
  "hub",
  "services",
  "sites",
  "apply",
  "features.ts",
].map((name) => `hub-core/${name}`);
const FEATURE_LAYERS = ["hub-core/services", "hub-core/sites", "hub-core/apply"];
const OF_FEATURES = /^(?:hub-core|durable-objects)\/(?:services|sites|apply)\/|^durable-objects\/features\.ts$/;
/** The state machines that other folders of the core know only by their `index.ts`. */
const MACHINE =
  /^hub-core\/(?:protocols\/(?!reserved-keys)[\w-]+|catalog\/(?!view)[\w-]+|services\/(?:canary|incidents|notifications|what-if))\//;
/** Folders that build on state machines. */
const COMPOSERS = [
  "hub-core/hub/",
  "hub-core/features.ts",
  "hub-core/admin/",
  "hub-core/migrations/",
  ...FEATURE_LAYERS.map((layer) => `${layer}/`),
  "hub-core/catalog/replay/",
  "hub-core/protocols/reserved-keys/",
];
const PURE_PACKAGES = ["zod", "yaml", "fflate", "flatqueue", "ipaddr.js", "semver/classes/range.js"];
const TEST_PACKAGES = ["vitest", "fast-check", "node:fs", "node:url", "node:path"];
/** The parts of the core that infra may import: configuration, shared types, and readers of the storage of stopped hubs. */
const OPEN_TO_INFRA = [
  "hub-core/base/{*.ts,!(wire)/**,wire/versions.ts}",
  "hub-core/services/active/{answers,text,timing}.ts",
  "hub-core/{apply,services/notifications}/answers.ts",
  "hub-core/services/{declaration,files}/**",
  "hub-core/services/passive-health/text.ts",
  "hub-core/services/store/feed.ts",
  "hub-core/services/traffic/{answers,feed-pace,figures,rows}.ts",
  "hub-core/sites/{dns/answers,dns/text,outside/check,site-hosts}.ts",
  "hub-core/protocols/consensus/{limits,recovery}.ts",
  "hub-core/hub/left-behind.ts",
  "hub-core/migrations/record-rows.ts",
];

/** The readers of data that an earlier release may have stored, and the one file of `migrations` that each may import. */
const READERS_OF_OLD_DATA: Readonly<Record<string, string>> = {
  "durable-objects/storage/store.ts": "record-rows.ts",
  // A changed configuration is checked before the hubs start.
  "infra/base/runtime/stored-hubs.ts": "record-rows.ts",
  // No hub's start rewrites a copy in KV, or the slice in another hub's incident.
  "workers/edge/replica/copy.ts": "catalog-copies.ts",
  "workers/site/follower.ts": "catalog-copies.ts",
  "hub-core/services/incidents/kept-decisions.ts": "catalog-copies.ts",
};
const MIGRATIONS = "hub-core/migrations";
/** A field that depends on the version: `since(7, …)`, or `r.version < 7`. */
const BY_VERSION = /(?<![.\w*])since\(\s*(\w+),|\b[rw]\.version [<>]=? (\w+)(?![\w(])/g;

/** A layout is old if it differs between versions that no peer speaks. A constant would hide the version. */
function oldLayoutsIn({ text }: SourceFile): string[] {
  return [...text.matchAll(BY_VERSION)]
    .filter(([, inCall, inComparison]) => !(Number(inCall ?? inComparison) > OLDEST_VERSION))
    .map(([found]) => found);
}

const MODEL = /^test\/(?:copies|histories)\/(?:history|model|check)\.ts$/;

const IMPURE = [
  /\bDate\.now\b|\bnew Date\b(?!\(\s*[^\s)])|(?<!new )\bDate\(|\bperformance\.\w|\bTemporal\.Now\b/g,
  /\bMath\.random\b|\bcrypto\.\w/g,
  /\b(?:setTimeout|setInterval|setImmediate|queueMicrotask)\b/g,
  /\b(?:async|await|Promise)\b/g,
  /\bfetch\(|\b(?:console|process)\.\w/g,
];

const WITHOUT_SITES = ["base", "protocols", "catalog", "admin", "hub"].map((name) => `hub-core/${name}`);
/** The plain word "traffic" also means what flows over a link, so it counts only within a name. */
const TERMS_OF_SITES = [
  /(?<![a-z])sites?(?![a-z])|Site|(?<![A-Z])SITE/,
  /canar[yi]|incident|notification|passive.?health|visitor|dns/i,
  /traffic[A-Z_-]|[\w#]Traffic|Traffic\w|TRAFFIC/,
];
/** Released names that must stay, by file. */
const RELEASED_NAMES: Readonly<Record<string, RegExp>> = {
  // Configuration keys, and the fields that hold their values.
  "base/config/*.ts": /\bsite_(?:host|port|processes|freshness)\b|\bsiteFreshnessMs\b/g,
  // The descriptions of keys in the reference.
  "base/config/sections.ts": /\bmeaning:\s+".*"/g,
  "base/config/caddy.ts": /\.describe\(\s*".*"/g,
  "base/config/node-file.ts": /\bsites: \{/g,
  // The keys by which a sites file is recognised, and its secrets are hidden.
  "base/config/{config-error,file-kind,read-file,yaml-source}.ts": /"\??sites"|\bsites:|"notifications"|sites files/g,
  // The name of a deployed script, and the prefix of stored keys.
  "base/config/edge-address.ts": /"sites"/g,
  "base/wire/key-values.ts": /"mpreg\/sites\/"/g,
  // A field of the splits that edges of other builds read.
  "{base/config/hub-config,catalog/routing/splits}.ts": /\bcanary(?=\?:| ===|,| \})/g,
  // Error codes, and the texts that explain them.
  "base/error-codes.ts": /^ {2}\w+: \{$|["'].*["'],$/gm,
  // Texts in answers.
  "base/config/prices.ts": /"KV \w+ for sites"/g,
  "{base/telemetry/removals,catalog/registry/owned/declared-clusters}.ts": /"the sites file|declared in a sites file/g,
  "catalog/routing/{active,reason-words}.ts": /Run mpreg sites|only through a site/g,
};

function linesAboutSites({ path, text }: SourceFile): string[] {
  // The names of cities contain any word.
  if (path.startsWith("hub-core/base/config/places/world")) return [];
  const rest = Object.entries(RELEASED_NAMES)
    .filter(([files]) => matchesGlob(path, `hub-core/${files}`))
    .reduce((left, [, names]) => left.replace(names, ""), text);
  return [path, ...rest.split("\n")].filter((line) => TERMS_OF_SITES.some((term) => term.test(line)));
}

interface Rule {
  readonly title: string;
  readonly folders: readonly string[];
  /** Returns what breaks the rule in one file. */
  offences(file: SourceFile): readonly string[];
  /** Paths and texts of files that the rule must reject. */
  readonly samples: readonly (readonly [string, string])[];
}

const RULES: readonly Rule[] = [
  {
    title: "imports between the top folders run one way",
    folders: [...CORE, "addons"],
    offences: exceptTests(({ path, imports }) =>
      imports
        .filter((target) => topOf(target) !== topOf(path) && !ALLOWED[topOf(path)]?.includes(topOf(target)))
        .filter((target) => !isException(path, target)),
    ),
    samples: [
      ["hub-core/hub/a.ts", 'import { a } from "../../lib/a.ts";'],
      ["client/a.ts", 'import type { A } from "../workers/app.ts";'],
      ["lib/a.ts", 'export * from "../workers/a.ts";'],
      ["infra/a.ts", 'await import(\n"../workers/a.ts");'],
      ["workers/console/a.tsx", 'import "../../infra/a.ts";'],
      ["addons/consul/formats/a.ts", 'import "../../../workers/a.ts";'],
      ["addons/consul/edge/a.ts", 'import "../agent/a.ts";'],
      ["addons/dns/agent/a.ts", 'import "../../../workers/a.ts";'],
      ["addons/dns/unknown/a.ts", 'import "../../../lib/a.ts";'],
    ],
  },
  {
    title: "the core imports an add-on only at its entry points",
    folders: CORE,
    offences: exceptTests(({ path, imports }) => {
      const allowed = Object.entries(ENTRY_POINTS).flatMap(([files, addons]) =>
        matchesGlob(path, files) ? addons : [],
      );
      return imports.filter((target) => addonOf(target) && !allowed.includes(addonOf(target) as string));
    }),
    samples: [
      ["lib/proxy/a.ts", 'import type { A } from "../../addons/tunnels/protocol/a.ts";'],
      ["workers/edge/handlers/a.ts", 'await import("../../../addons/consul/edge/a.ts");'],
      ["infra/agent/agent.ts", 'import { a } from "../../addons/kubernetes/a.ts";'],
    ],
  },
  {
    title: "production nodes import nothing from the local planet",
    folders: ["addons/servers/node", "addons/servers/mesh", "infra/base"],
    offences: exceptTests(({ imports }) => imports.filter((target) => folderOf(target) === "infra/local")),
    samples: [["addons/servers/node/a.ts", 'import { a } from "../../../infra/local/a.ts";']],
  },
  {
    title: "infra does not use the core's state machines",
    folders: ["infra", "addons"],
    offences: exceptTests(({ path, imports }) =>
      imports.filter(
        (target) =>
          topOf(path) === "infra" &&
          topOf(target) === "hub-core" &&
          !OPEN_TO_INFRA.some((open) => matchesGlob(target, open)),
      ),
    ),
    samples: [["infra/cli/a.ts", 'import { Hub } from "../../hub-core/hub/index.ts";']],
  },
  {
    title: "hub-core imports only pure packages",
    folders: ["hub-core"],
    offences: ({ path, packages }) =>
      packages.filter((name) => !PURE_PACKAGES.includes(name) && !(isTest(path) && TEST_PACKAGES.includes(name))),
    samples: [
      ["hub-core/hub/a.ts", 'import { readFileSync } from "node:fs";'],
      ["hub-core/hub/a.test.ts", 'import { connect } from "node:net";'],
    ],
  },
  {
    title: "each file of the core is in a layer, and imports no higher one",
    folders: ["hub-core"],
    offences: exceptTests(({ path, imports }) => {
      const layer = LAYERS.indexOf(folderOf(path));
      return layer < 0 ? ["is in no layer"] : imports.filter((target) => LAYERS.indexOf(folderOf(target)) > layer);
    }),
    samples: [
      ["hub-core/hub/a.ts", 'import type { A } from "../services/active/a.ts";'],
      ["hub-core/protocols/links/a.ts", 'import { a } from "../../catalog/view/a.ts";'],
      ["hub-core/services/incidents/a.ts", 'import type { A } from "../../sites/outside/a.ts";'],
      ["hub-core/other/a.ts", ""],
    ],
  },
  {
    title: "only the migrations have an old layout, and only the readers of old data import them",
    folders: [...CORE, "addons"],
    offences: exceptTests((file) => {
      // The codec defines `since`.
      if (folderOf(file.path) === MIGRATIONS || file.path === "hub-core/base/wire/codec.ts") return [];
      const allowed = `${MIGRATIONS}/${READERS_OF_OLD_DATA[file.path]}`;
      const imported = file.imports.filter((target) => folderOf(target) === MIGRATIONS && target !== allowed);
      return [...imported, ...oldLayoutsIn(file)];
    }),
    samples: [
      ["hub-core/hub/a.ts", 'import { convertRecord } from "../migrations/old-records.ts";'],
      ["workers/edge/a.ts", 'import { migrateSlice } from "../../hub-core/migrations/catalog-copies.ts";'],
      ["workers/site/follower.ts", 'import { oldCluster } from "../../hub-core/migrations/routed-layouts.ts";'],
      ["hub-core/base/wire/a.ts", "leaving: since(7, bool, false),"],
      ["hub-core/services/a.ts", "replaced: since(\n REPLACED_SINCE, list(name, 7), []),"],
      ["hub-core/base/wire/a.ts", "if (w.version >= 16) plans.write(w, value);"],
    ],
  },
  {
    title: "a feature sees the kernel only through its interface",
    folders: FEATURE_LAYERS,
    offences: exceptTests(({ imports }) =>
      imports.filter((target) =>
        /^hub-core\/hub\/(?!(?:contract|feature|requests\/(?:requests|rules))\.ts)/.test(target),
      ),
    ),
    samples: [["hub-core/services/active/a.ts", 'import type { Hub } from "../../hub/hub.ts";']],
  },
  {
    title: "the kernel and the layers below it name no feature",
    folders: WITHOUT_SITES,
    offences: exceptTests(linesAboutSites),
    samples: [
      ["hub-core/base/a.ts", 'import type { A } from "../sites/a.ts";'],
      ["hub-core/base/site-hosts.ts", ""],
      ["hub-core/base/config/a.ts", "site_colour: text,"],
      ...[
        "site_port",
        "MAX_SITES",
        "isCanaryKey",
        "// An incident",
        "DNS_SINCE",
        "TrafficRow",
        "passiveHealth",
        "notifications",
      ].map((text) => ["hub-core/catalog/a.ts", text] as const),
    ],
  },
  {
    title: "the shell gets its features from one place",
    folders: ["durable-objects"],
    offences: exceptTests(({ path, imports }) =>
      imports
        .filter((target) => OF_FEATURES.test(target) && !OF_FEATURES.test(path))
        .filter((target) => path !== "durable-objects/hub-code.ts" || target !== "durable-objects/features.ts"),
    ),
    samples: [
      ["durable-objects/storage/a.ts", 'import type { A } from "../../hub-core/services/a.ts";'],
      ["durable-objects/a.ts", 'await import("./features.ts");'],
      ["durable-objects/hub-code.ts", 'export * from "./sites/dns/index.ts";'],
    ],
  },
  {
    title: "only composers import a state machine, and only through its index.ts",
    folders: ["hub-core"],
    offences: exceptTests(({ path, imports }) =>
      imports
        .filter((target) => !path.startsWith(MACHINE.exec(target)?.[0] ?? ""))
        .filter(
          (target) => !/\/(?:index|feature)\.ts$/.test(target) || !COMPOSERS.some((folder) => path.startsWith(folder)),
        ),
    ),
    samples: [
      ["hub-core/protocols/gossip/a.ts", 'import { a } from "../membership/index.ts";'],
      ["hub-core/hub/a.ts", 'import { a } from "../protocols/gossip/repair.ts";'],
    ],
  },
  {
    title: "the command line is no library",
    folders: ["infra", "addons"],
    offences: exceptTests(({ path, imports }) =>
      imports.filter((target) => folderOf(target) === "infra/cli" && folderOf(path) !== "infra/cli"),
    ),
    samples: [
      ["infra/local/a.ts", 'import { a } from "../cli/a.ts";'],
      ["addons/servers/node/a.ts", 'import { a } from "../commands/a.ts";'],
    ],
  },
  {
    title: "hub-core has no clock, randomness, timers, waiting or I/O",
    folders: ["hub-core"],
    offences: exceptTests(({ text }) => IMPURE.flatMap((pattern) => text.match(pattern) ?? [])),
    samples: [
      "Date.now()",
      "new Date().toISOString()",
      "+new Date;",
      "Date()",
      "performance.now()",
      "Temporal.Now.instant()",
      "Math.random()",
      "crypto.randomUUID()",
      "setTimeout(retry, 1)",
      "queueMicrotask(retry)",
      "async () => 1",
      "await (reply)",
      "Promise.resolve().then(retry)",
      "fetch(url)",
      "console.log(state)",
      "process.env.SEED",
    ].map((text) => ["hub-core/hub/a.ts", text]),
  },
  {
    title: "the models that judge histories import nothing but each other",
    folders: ["test/copies", "test/histories"],
    offences: ({ path, imports, packages }) =>
      MODEL.test(path) ? [...imports.filter((target) => !MODEL.test(target)), ...packages] : [],
    samples: [
      ["test/copies/model.ts", 'import type { A } from "../../hub-core/base/types.ts";'],
      ["test/histories/check.ts", 'import { a } from "./workload.ts";'],
      ["test/copies/history.ts", 'import { a } from "mpreg/client";'],
    ],
  },
];

function isException(path: string, target: string): boolean {
  return EXCEPTIONS.some(({ from, to }) => path.startsWith(from) && target.startsWith(to));
}

function exceptTests(offences: Rule["offences"]): Rule["offences"] {
  return (file) => (isTest(file.path) ? [] : offences(file));
}

describe.each(RULES)("$title", ({ folders, offences, samples }) => {
  test("holds in the project", () => {
    const files = folders.flatMap(sourceFiles);
    expect(files.flatMap((file) => offences(file).map((offence) => `${file.path}: ${offence}`))).toEqual([]);
  });

  test.each(samples)("rejects %s with %j", (path, text) => {
    expect(offences(sourceFile(path, text))).toHaveLength(1);
  });
});

test("each entry point of an add-on is in use", () => {
  const files = CORE.flatMap(sourceFiles).filter(({ path }) => !isTest(path));
  const unused = Object.entries(ENTRY_POINTS).flatMap(([pattern, addons]) => {
    const used = files.filter(({ path }) => matchesGlob(path, pattern)).flatMap(({ imports }) => imports.map(addonOf));
    return addons.filter((addon) => !used.includes(addon)).map((addon) => `${pattern}: ${addon}`);
  });
  expect(unused).toEqual([]);
});

/** The sibling folders in which two paths part. Null if one file lies directly in a folder that contains the other. */
function siblingsOf(path: string, target: string): [string, string] | null {
  const from = path.split("/");
  const to = target.split("/");
  const depth = from.findIndex((name, index) => name !== to[index]) + 1;
  if (depth >= Math.min(from.length, to.length)) return null;
  return [from.slice(0, depth).join("/"), to.slice(0, depth).join("/")];
}

/** Returns one import for each step of a cycle between sibling folders. */
function cyclicImports(files: readonly SourceFile[]): string[] {
  const steps = new Map<string, Map<string, string>>();
  for (const { path, imports } of files.filter((file) => !isTest(file.path))) {
    for (const target of imports) {
      const siblings = siblingsOf(placeOf(path), placeOf(target));
      if (!siblings || isException(path, target)) continue;
      const [from, to] = siblings;
      steps.set(from, (steps.get(from) ?? new Map<string, string>()).set(to, `${path} → ${target}`));
    }
  }
  const leadsTo = (from: string, to: string): boolean => {
    const reached = new Set([from]);
    for (const folder of reached) for (const next of steps.get(folder)?.keys() ?? []) reached.add(next);
    return reached.has(to);
  };
  return [...steps].flatMap(([from, next]) => [...next].flatMap(([to, example]) => (leadsTo(to, from) ? example : [])));
}

describe("sibling folders import in one direction", () => {
  test("holds in the project", () => {
    expect(cyclicImports([...CORE, "addons"].flatMap(sourceFiles))).toEqual([]);
  });

  test("rejects two folders that import each other, also from a subfolder or only for a type", () => {
    const sample = [
      sourceFile("lib/a/deep/x.ts", 'import { x } from "../../b/x.ts";'),
      sourceFile("lib/b/y.ts", 'import type { Y } from "../a/y.ts";'),
    ];
    expect(cyclicImports(sample)).toEqual(["lib/a/deep/x.ts → lib/b/x.ts", "lib/b/y.ts → lib/a/y.ts"]);
  });

  test.each([
    [
      "infra/base/runtime/a.ts",
      "../../../addons/servers/node/a.ts",
      "addons/servers/node/b.ts",
      "../../../infra/base/b.ts",
    ],
    ["addons/servers/mesh/a.ts", "../../../infra/deploy/a.ts", "infra/deploy/b.ts", "../base/b.ts"],
    ["addons/dns/edge/a.ts", "../../../workers/edge/dispatch/a.ts", "workers/edge/dispatch/b.ts", "../handlers/b.ts"],
  ])("rejects %s with %s, because an add-on is a part of the folder that it extends", (path, target, other, back) => {
    const sample = [sourceFile(path, `import "${target}";`), sourceFile(other, `import "${back}";`)];
    expect(cyclicImports(sample)).toHaveLength(2);
  });

  test("rejects a cycle of three folders, but not a chain", () => {
    const sample = ["ab", "bc", "ca"].map(([from, to]) =>
      sourceFile(`lib/deep/${from}/x.ts`, `import "../${to}/y.ts";`),
    );
    expect(cyclicImports(sample)).toHaveLength(3);
    expect(cyclicImports(sample.slice(1))).toEqual([]);
  });
});

/**
 * Returns the imports that close a circle of files through several folders. `cyclicImports` cannot find these if one
 * folder contains the others.
 */
function circlesAcrossFolders(files: readonly SourceFile[]): string[] {
  const importsOf = new Map(files.filter(({ path }) => !isTest(path)).map(({ path, imports }) => [path, imports]));
  const leadsTo = (from: string, to: string): boolean => {
    const reached = new Set([from]);
    for (const path of reached) for (const next of importsOf.get(path) ?? []) reached.add(next);
    return reached.has(to);
  };
  return [...importsOf].flatMap(([path, imports]) =>
    imports
      .filter((target) => dirname(target) !== dirname(path) && leadsTo(target, path))
      .map((target) => `${path} → ${target}`),
  );
}

describe("no circle of files in infra leads through several folders", () => {
  test("holds in the project", () => {
    expect(circlesAcrossFolders(["infra", "addons/servers"].flatMap(sourceFiles))).toEqual([]);
  });

  test("rejects a file that imports a command which imports it, also lazily or only for a type", () => {
    const sample = [
      sourceFile("infra/cli/a.ts", 'await import("./b.ts");'),
      sourceFile("infra/cli/b.ts", 'import { c } from "./commands/c.ts";'),
      sourceFile("infra/cli/commands/c.ts", 'import type { A } from "../a.ts";'),
    ];
    expect(circlesAcrossFolders(sample)).toHaveLength(2);
    expect(circlesAcrossFolders(sample.slice(1))).toEqual([]);
  });
});
