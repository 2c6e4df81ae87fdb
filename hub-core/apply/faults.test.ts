import { expect, test } from "vitest";
import { Random } from "../base/random.ts";
import { HubWorld, type WorldHub } from "../hub/hub-world.test-helper.ts";
import type { Declaration } from "../services/declaration/declaration.ts";
import { Applier, cluster, declaration, service } from "./sites.test-helper.ts";

const HUBS: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-west", region: "west", tier: "regional", parent: "g" },
  { id: "r-south", region: "south", tier: "regional", parent: "g" },
  { id: "l-west", region: "west", tier: "local", parent: "r-west" },
];
const IDS = HUBS.map(({ id }) => id);
const ROUNDS = 12;
const SEED = Number(process.env.SEED ?? 1);
const RUNS = Number(process.env.RUNS ?? 1);

/** The round is in every endpoint and in the header, so that a mixture of two applies shows. */
function declarationOf(round: number, random: Random): Declaration {
  const clusters = ["a", "b", "c", "d"]
    .filter(() => random.float() < 0.7)
    .map((id) =>
      cluster(id, pick(["east", "west", "south"], random), { endpoints: [{ url: `https://${id}.example/${round}` }] }),
    );
  return declaration([service("web", clusters, { request_headers: { round: `${round}` } })]);
}

function pick<T>(values: readonly T[], random: Random): T {
  return values[Math.floor(random.float() * values.length)] as T;
}

test.each(Array.from({ length: RUNS }, (_, run) => SEED + run))(
  "SITE-10: after crashes and partitions, all hubs have the last acknowledged apply or a later one (seed %i)",
  (seed) => {
    const random = new Random(seed);
    const world = new HubWorld(HUBS);
    const api = new Applier(world);
    world.run(5_000);
    const sent = new Map<number, Declaration>();
    const replies = new Map<number, ReturnType<Applier["write"]>>();
    const versions = new Map<string, number>();
    const disturb = (): void => {
      const id = pick(IDS, random);
      const faults = [
        () => world.restart(id),
        () => world.kill(id),
        () => Object.assign(world, { island: new Set([id, pick(IDS, random)]) }),
        () => heal(),
        () => heal(),
      ];
      pick(faults, random)();
    };
    const heal = (): void => {
      world.island = new Set();
      for (const id of IDS) if (!world.hubs.has(id)) world.restart(id);
    };
    const roundAt = (id: string): number =>
      Number(
        world.hubs.get(id)?.features.view.declarations.of("default")?.declaration.services[0]?.request_headers.round ??
          0,
      );

    for (let round = 1; round <= ROUNDS; round++) {
      const at = pick(IDS.slice(0, 3), random);
      const wanted = declarationOf(round, random);
      const plan = world.hubs.has(at) ? api.plan(at, wanted) : null;
      if (plan?.ok) {
        sent.set(round, wanted);
        replies.set(round, api.write(at, plan.value));
      }
      // Most faults strike while the write, or its copy for the region, is under way.
      world.run(Math.floor(random.float() * 40));
      disturb();
      world.run(Math.floor(random.float() * 12_000));
      for (const [id, { features, incarnation }] of world.hubs) {
        const { declarations } = features.view;
        const { head, declaration: held } = declarations.of("default") ?? {};
        expect(held).toEqual(sent.get(roundAt(id)));
        const version = head?.versions[0].version ?? 0;
        expect(version).toBeGreaterThanOrEqual(versions.get(`${id} ${incarnation}`) ?? 0);
        versions.set(`${id} ${incarnation}`, version);
      }
    }
    heal();
    world.run(60_000);

    const acknowledged = [...replies].flatMap(([round, reply]) => (reply()?.ok ? [round] : []));
    const last = roundAt("g");
    expect(last).toBeGreaterThanOrEqual(Math.max(1, ...acknowledged));
    const wanted = sent
      .get(last)
      ?.services[0]?.clusters.map(({ id, region, endpoints }) => [id, region, endpoints[0]?.url, true]);
    for (const [id, { registry }] of world.hubs) {
      expect(roundAt(id)).toBe(last);
      const found = [...registry.catalog.clusters()].map(({ record, vouched }) => [
        record.clusterId,
        record.region,
        record.endpoints[0]?.url,
        vouched,
      ]);
      expect(found.sort()).toEqual(wanted);
    }
  },
);
