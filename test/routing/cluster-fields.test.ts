/** The compiler demands every field and every filter in the samples, so these tests name a place that loses a new one. */
import { describe, expect, test } from "vitest";
import type { z } from "zod";
import { catalogWith } from "../../hub-core/apply/outlook.ts";
import { declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import { byLabel, CLUSTER_LABELS, LABEL_NAMES, withLabels } from "../../hub-core/base/cluster-labels.ts";
import type { Parsed } from "../../hub-core/base/config/config-error.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { CLUSTER_DEFAULTS } from "../../hub-core/base/wire/catalog.ts";
import { NO_DECISIONS } from "../../hub-core/base/wire/decisions.ts";
import {
  clusterAnswer,
  definitionOf,
  recordOf,
  registrationOf,
  registrationSchema,
} from "../../hub-core/catalog/registry/index.ts";
import { assessWindow } from "../../hub-core/catalog/registry/owned/maintenance-safety.ts";
import type { RegistrationContext } from "../../hub-core/catalog/registry/owned/registration.ts";
import type { Filters } from "../../hub-core/catalog/routing/filters.ts";
import type { RouteQuestion } from "../../hub-core/catalog/routing/index.ts";
import { type ClusterSpec, clusterView, MemoryCatalog } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../hub-core/catalog/routing/testing/question.ts";
import { routerOver } from "../../hub-core/catalog/routing/testing/router.ts";
import type { DeclaredCluster } from "../../hub-core/services/declaration/declaration.ts";
import { registrationsOf } from "../../hub-core/services/declaration/registrations.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { readRegistration } from "../../hub-core/services/files/registration-file.ts";
import { writeSitesFile } from "../../hub-core/services/files/sites-export.ts";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { put } from "../../lib/catalog-events.ts";

const HERE = { latitude: 0, longitude: 0 };
const LABELS = byLabel((name) => CLUSTER_LABELS[name].example);

const REGISTERED: Required<z.input<typeof registrationSchema>> = {
  cluster_id: "web-1",
  region: "eu-west",
  coordinates: { latitude: 53.5, longitude: -6.25 },
  endpoints: [{ url: "https://web-1.example", weight: 2 }],
  services: [{ name: "web", version: "2.4.0", tags: ["gpu"], weight: 3, capacity: 4 }],
  health_check: { url: "https://web-1.example/health", interval_ms: 5_000, timeout_ms: 1_000 },
  ttl_ms: 15_000,
  deregister_after_ms: 60_000,
  metadata: { rack: 7 },
  namespace: "shop",
  ...LABELS,
};

/** A file turns `place` into `coordinates`, and refuses the two together. */
const DECLARED: Required<Omit<DeclaredCluster, "place">> = {
  id: "web-1",
  coordinates: { latitude: 53.5, longitude: -6.25 },
  region: "eu-west",
  endpoints: [{ url: "https://web-1.example", weight: 2 }],
  check: { path: "/health" },
  version: "2.4.0",
  tags: ["gpu"],
  weight: 3,
  capacity: 4,
  priority: 2,
  ...LABELS,
};

/** Returns the cluster as a hub holds it after `POST /api/clusters`. */
function registered(body: unknown): ClusterView {
  const cluster = registrationOf(registrationSchema.parse(body));
  const { region = "default", coordinates = HERE } = cluster;
  const config = { healthCheckIntervalMs: 30_000, healthCheckTimeoutMs: 3_000 };
  const context = { self: "hub", region, coordinates, decisions: NO_DECISIONS, config, now: 0, registration: 1 };
  return { owner: "hub", vouched: true, record: recordOf(cluster, context as RegistrationContext) };
}

const shown = (body: unknown): unknown => clusterAnswer(registered(body), 0, "whole");

function parsed<T>(result: Parsed<T>): T {
  if (!result.ok) throw new Error(result.errors.map(({ message }) => message).join("\n"));
  return result.value;
}

describe("a registered cluster", () => {
  test("keeps every field through registrationOf, recordOf and clusterAnswer", () => {
    expect(shown(REGISTERED)).toMatchObject(REGISTERED);
  });

  test("keeps every field through the file of mpreg register", () => {
    expect(shown(parsed(readRegistration(JSON.stringify(REGISTERED), {})))).toMatchObject(REGISTERED);
  });

  test("has every optional field in its definitionOf, except the namespace", () => {
    const { cluster_id: _id, endpoints: _endpoints, services: _services, ...optional } = REGISTERED;
    const whole = definitionOf(registered(REGISTERED).record);
    const unnoticed = Object.keys(optional).filter(
      (field) => definitionOf(registered({ ...REGISTERED, [field]: undefined }).record) === whole,
    );
    expect(unnoticed).toEqual(["namespace"]);
  });

  test("has every field in the events of lib/catalog-events.ts, except these", () => {
    const event = put({ kind: "clusters", view: registered(REGISTERED) });
    const absent = Object.keys(REGISTERED).filter((field) => !(field in event));
    expect(absent).toEqual(["health_check", "ttl_ms", "deregister_after_ms", "metadata"]);
  });

  test("keeps the shared default extension if it uses none of its fields", () => {
    const { cluster_id, endpoints, services } = REGISTERED;
    const { record } = registered({ cluster_id, endpoints, services, jurisdiction: "eu" });
    expect(record.extension).toBe(CLUSTER_DEFAULTS.extension);
  });
});

describe("a declared cluster", () => {
  const declared = declaration([service("web", [DECLARED])]);
  const services = [{ name: "web" }];
  const noPages = (): never => expect.unreachable();

  test.each<[string, () => unknown]>([
    ["a declaration", () => registrationsOf(declared)[0]],
    [
      "an exported sites file",
      () => registrationsOf(parsed(parseSitesFile(writeSitesFile(declared), {}, noPages)).declaration)[0],
    ],
    [
      "an agent's cluster file",
      () => parsed(parseClusterFile(JSON.stringify({ cluster: DECLARED, services }), {})).registration,
    ],
    ["the file of mpreg register", () => parsed(readRegistration(JSON.stringify({ ...DECLARED, services }), {}))],
  ])("keeps every key from %s through clusterRegistration", (_, registration) => {
    const { id, check, priority, version, tags, weight, capacity, ...sameInAnswer } = DECLARED;
    expect(shown(registration())).toMatchObject({
      cluster_id: id,
      health_check: { url: `https://web-1.example${check?.path}` },
      metadata: { routing: { priority } },
      services: [{ name: "web", version, tags, weight, capacity }],
      ...sameInAnswer,
    });
  });

  test("can set every field of a registration with a key of CLUSTER, except the TTL", () => {
    const set = Object.keys(registrationsOf(declared)[0] ?? {});
    expect(Object.keys(REGISTERED).filter((field) => !set.includes(field))).toEqual(["ttl_ms"]);
  });

  test("has its new definition in the outlook of an apply", () => {
    const { cluster_id, endpoints, services, health_check } = REGISTERED;
    const present = registered({ cluster_id, endpoints, services, health_check });
    const { record } = registered(REGISTERED);
    const catalog = new MemoryCatalog().putCluster({ ...present, record: { ...present.record, declaredIn: 1 } });
    const after = [...catalogWith(catalog, [record], "critical").clustersOffering("web")];
    expect(after.map(({ record }) => [record.state, definitionOf(record)])).toEqual([
      ["passing", definitionOf(record)],
    ]);
  });
});

function labelled(name: string, value: string): ClusterSpec {
  return { record: withLabels(clusterView("labelled").record, { [name]: value }) };
}

describe.each(LABEL_NAMES)("the label %s", (name) => {
  test("is one word in lower case", () => {
    expect(name).toMatch(/^[a-z]+$/);
  });

  test("ROUTE-2: selects the clusters that declare it, in any letter case, also after a change", () => {
    const catalog = new MemoryCatalog().putCluster(clusterView("plain"));
    const router = routerOver(catalog);
    const relabel = (value: string): unknown => catalog.putCluster(clusterView("labelled", labelled(name, value)));
    const eligible = (wanted: string | null | undefined): string[] => {
      // A question of an older build lacks the label, which `undefined` stands for.
      const reply = router.route({ ...plainQuestion("api", HERE), [name]: wanted } as RouteQuestion, 0);
      return reply.ok
        ? [reply.value.chosen, ...reply.value.alternatives].map(({ cluster_id }) => cluster_id).sort()
        : [];
    };
    relabel("One");
    expect([null, "oNE", "two", undefined].map(eligible)).toEqual([
      ["labelled", "plain"],
      ["labelled"],
      [],
      ["labelled", "plain"],
    ]);
    relabel("two");
    expect(["oNE", "two"].map(eligible)).toEqual([[], ["labelled"]]);
  });
});

/** For each filter, a cluster that alone meets it and the restriction that it meets. Null if clients do not choose it. */
const ALONE: Record<keyof Filters, readonly [ClusterSpec, string] | null> = {
  version: [{ service: { version: "2.0.0" } }, "version 2.0.0"],
  tags: [{ service: { tags: ["gpu"] } }, "tag gpu"],
  region: [{ record: { region: "eu-west" } }, "region eu-west"],
  tunnels: null,
  family: null,
  ...byLabel((name) => [labelled(name, "One"), `${name} one`] as const),
};

test.each(
  Object.values(ALONE)
    .filter((sample) => sample !== null)
    .map(([spec, restriction]) => ({ spec, restriction })),
)("restrictionsMet warns of a window of the only cluster with $restriction", ({ spec, restriction }) => {
  const leaving = clusterView("leaving", spec);
  const catalog = new MemoryCatalog().putCluster(leaving).putCluster(clusterView("other"));
  const { warnings } = assessWindow(catalog, leaving.record.clusterId, { startsAt: 1, endsAt: 2 });
  expect(warnings).toEqual([`During the window, clients of api get no cluster if they require ${restriction}.`]);
});
