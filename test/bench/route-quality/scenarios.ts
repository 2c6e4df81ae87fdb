/** The scenarios and their aims. Each scenario has a federation of its own. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Behaviour, Cdn } from "./clusters.ts";
import { dice, shuffled } from "./dice.ts";
import {
  type Answers,
  answersOf,
  flaps,
  isWrong,
  keyOf,
  offeredFor,
  type Question,
  questionsOf,
  settlingMs,
  type Trip,
} from "./exam.ts";
import { type Aim, choices, duration, type Finding, HALF, NO_AIM, NO_WORSE, sideEffects } from "./findings.ts";
import { msBetween } from "./matrix.ts";
import { kmBetween } from "./places.ts";
import type { Caller, Job, Region, Setting, Stage, Way } from "./stage.ts";
import type { Pace, Traffic } from "./traffic.ts";

export interface Scenario {
  readonly about: string;
  /** Roughly how long it runs. The longest scenarios start first. */
  readonly minutes: number;
  /** The ways by which the callers send their requests, in turn. All but `agent` need a data centre in each place. */
  readonly ways?: readonly Way[];
  readonly setting: (job: Job) => Setting;
  /** The requests of the callers begin when it calls `begin`. */
  readonly play: (stage: Stage, begin: (pace: Pace) => Traffic) => Promise<Finding[]>;
}

const SECOND = 1_000;
const MINUTE = 60_000;
const MANY_SERVICES: Pace = { services: 50, everyMs: 15 * SECOND };
const FREQUENT: Pace = { services: 50, everyMs: 8 * SECOND };
const BUSY_SERVICES: Pace = { services: 10, everyMs: 3 * SECOND };
/** Time for the answers to the last requests of a period. */
const IN_FLIGHT_MS = 3 * SECOND;
const EVERYWHERE = "routes from all places";

type Pages = (job: Job) => (place: number) => Behaviour;

/** Puts the places into a random order, so that `rank % 4 === 0` selects exactly a quarter. */
function ranks({ exam, seed }: Job, purpose: string): number[] {
  return shuffled([...exam.matrix.places.keys()], dice(seed, purpose));
}

const atOnce = (): Behaviour => ({ pageMs: 0 });

const someSlow: Pages = (job) => {
  const rank = ranks(job, "pages");
  return (place) => ({ pageMs: (rank[place] ?? 0) % 4 === 0 ? 200 : 0 });
};

const CDNS: readonly Cdn[] = ["passing", "caching", "hidden"];

const someBehindCdn: Pages = (job) => {
  const rank = ranks(job, "cdn");
  return (place) => ({ pageMs: 0, cdn: CDNS[(rank[place] ?? 0) % (3 * CDNS.length)] });
};

function callersOf({ exam }: Job, count: number, ways: readonly Way[]): Caller[] {
  return exam.callers.slice(0, count).map((place, at) => ({ place, way: ways[at % ways.length] as Way }));
}

/** The hubs' own measurements are the only evidence. In the profile `economy`, they check each cluster three times. */
function checks(about: string, setting: Scenario["setting"]): Scenario {
  return {
    about,
    minutes: 2,
    setting,
    async play(stage) {
      const { job } = stage;
      await sleep((job.isQuick ? 40 : 100) * SECOND);
      return [choices(job, EVERYWHERE, questionsOf(job.exam), await stage.ask(), NO_WORSE)];
    },
  };
}

function costsOf(stage: Stage, traffic: Traffic): Finding[] {
  const questions = traffic.trips().flat().length + traffic.failed;
  return [
    { subject: "real requests that failed", unit: "%", value: (100 * traffic.failed) / questions, limit: 1, questions },
    ...sideEffects(stage.job.exam, traffic.questions, stage.clusters.visits, traffic.now),
  ];
}

interface Learning {
  readonly ways: readonly Way[];
  readonly places: number;
  /** The callers in each place. */
  readonly each?: number;
  readonly pages?: Pages;
  readonly aim?: Aim;
}

/**
 * Five minutes of traffic. A quick run is too short for the aim of halving, so it only demands no harm. The same holds
 * for the other clients in the place of a single agent, because one reporter must not be able to misroute them.
 */
function learning(
  about: string,
  { ways, places, each = 1, pages = someSlow, aim: fullAim = HALF }: Learning,
): Scenario {
  return {
    ...{ about, ways, minutes: 6 },
    setting: (job) => ({
      behaviour: pages(job),
      callers: callersOf(job, job.isQuick ? 3 : places, ways).flatMap((caller) => Array<Caller>(each).fill(caller)),
    }),
    async play(stage, begin) {
      const { job } = stage;
      const traffic = begin(job.isQuick ? { ...MANY_SERVICES, everyMs: 3 * SECOND } : MANY_SERVICES);
      const [endMs, aim] = job.isQuick ? [2 * MINUTE, NO_WORSE] : [5 * MINUTE, fullAim];
      await traffic.sleepUntil(endMs);
      const atPlaces: Answers = {};
      for (const [at, questions] of traffic.questions.entries()) {
        const edge = stage.callers[at]?.way === "edge" ? stage.edgeOf(at) : undefined;
        if (at % each === 0) Object.assign(atPlaces, await stage.ask(questions, undefined, edge));
      }
      await traffic.sleepUntil(endMs + IN_FLIGHT_MS);
      const reached = answersOf(traffic.trips(endMs - 45 * SECOND, endMs).flat());
      const ofWay = (way: Way): Finding[] => {
        const own = traffic.questions.filter((_, at) => stage.callers[at]?.way === way && at % each === 0).flat();
        const isAlone = way !== "edge" && each === 1;
        return [
          choices(job, `${way}: real requests`, own, reached, aim),
          choices(job, `${way}: other clients in its places`, own, atPlaces, isAlone ? NO_WORSE : aim),
        ];
      };
      return [
        ...ways.flatMap(ofWay),
        choices(job, EVERYWHERE, questionsOf(job.exam), await stage.ask(), NO_WORSE),
        ...costsOf(stage, traffic),
      ];
    },
  };
}

const SLOWER_MS = 100;
/** A slowed cluster must be at least this much worse than the next one, so that leaving it is clearly right. */
const CLEARLY_WORSE_MS = 30;

/** For one caller, the cluster on which most of its questions depend, and those questions. */
function busiestPath(job: Job, questions: readonly Question[], reached: Answers): { to: number; affected: Question[] } {
  const { exam, map } = job;
  const dependsOn = (question: Question, cluster: number): boolean => {
    const others = offeredFor(exam, question).filter((other) => other !== cluster);
    const ms = (to: number): number => msBetween(exam.matrix, question.place, to);
    const isOnlyChoice = [reached, map].every((answers) => answers[keyOf(question)]?.every((to) => to === cluster));
    const isOnlyRight = others.every((other) => isWrong(exam, question, other));
    return isOnlyChoice && isOnlyRight && Math.min(...others.map(ms)) + CLEARLY_WORSE_MS < ms(cluster) + SLOWER_MS;
  };
  return exam.matrix.places
    .map((_, to) => ({ to, affected: questions.filter((question) => dependsOn(question, to)) }))
    .reduce((most, path) => (path.affected.length > most.affected.length ? path : most));
}

const BOTH_PROXIES: readonly Way[] = ["agent", "edge"];

const slowPath: Scenario = {
  about: "a path of each agent and each edge gets 100 ms slower, and recovers",
  minutes: 7,
  ways: BOTH_PROXIES,
  setting: (job) => ({ behaviour: atOnce, callers: callersOf(job, 6, BOTH_PROXIES) }),
  async play(stage, begin) {
    const traffic = begin(BUSY_SERVICES);
    const slowAt = 120 * SECOND;
    const healAt = 220 * SECOND;
    const endAt = 370 * SECOND;
    await traffic.sleepUntil(slowAt);
    const before = answersOf(traffic.trips(slowAt - 30 * SECOND).flat());
    const paths = traffic.questions.map((questions) => busiestPath(stage.job, questions, before));
    const slowBy = (ms: number): void => {
      for (const { to, affected } of paths) if (affected[0]) stage.network.slow(affected[0].place, to, ms);
    };
    slowBy(SLOWER_MS);
    await traffic.sleepUntil(healAt);
    slowBy(0);
    await traffic.sleepUntil(endAt + IN_FLIGHT_MS);
    const ofWay = (way: Way): Finding[] => {
      const own = paths.filter((_, at) => stage.callers[at]?.way === way);
      const slowed = new Map(own.flatMap(({ to, affected }) => affected.map((question) => [keyOf(question), to])));
      if (slowed.size === 0) throw new Error(`no ${way} depends on one path, so try another seed`);
      const settling = (from: number, to: number, isBad: (trip: Trip) => boolean): number => {
        const trips = traffic.trips(from, to).flat();
        return settlingMs(
          trips.filter((trip) => slowed.has(keyOf(trip))),
          from,
          isBad,
        );
      };
      const usesPath = (trip: Trip): boolean => trip.reached === slowed.get(keyOf(trip));
      const backMs = settling(healAt, endAt, (trip) => !usesPath(trip));
      return [
        duration(`${way}: the last request on a slow path`, settling(slowAt, healAt, usesPath), MINUTE, slowed.size),
        duration(`${way}: the last detour after its recovery`, backMs, 2 * MINUTE, slowed.size),
      ];
    };
    return [...BOTH_PROXIES.flatMap(ofWay), ...costsOf(stage, traffic)];
  },
};

const jitter: Scenario = {
  about: "agents, and each packet takes up to 15 ms longer",
  minutes: 6,
  setting: (job) => ({ behaviour: someSlow(job), callers: callersOf(job, 4, ["agent"]), jitterMs: 15 }),
  async play(stage, begin) {
    const traffic = begin(MANY_SERVICES);
    const { job } = stage;
    const watchAt = 3 * MINUTE;
    const endAt = 5 * MINUTE;
    const own = traffic.questions.flat();
    // Without a sticky key, the product spreads requests over equal clusters on purpose.
    const rounds: Answers[] = [];
    for (let at = watchAt; at <= endAt; at += 10 * SECOND) {
      await traffic.sleepUntil(at);
      rounds.push(await stage.ask(own, "one-client"));
    }
    const flapping = own.filter((question) => flaps(rounds.flatMap((round) => round[keyOf(question)] ?? [])));
    const value = (100 * flapping.length) / own.length;
    return [
      { subject: "sticky routes that flap", unit: "%", value, limit: 1, questions: own.length },
      choices(job, "real requests", own, answersOf(traffic.trips(watchAt).flat()), NO_WORSE),
      choices(job, EVERYWHERE, questionsOf(job.exam), await stage.ask(), NO_WORSE),
      ...costsOf(stage, traffic),
    ];
  },
};

const deadRegion: Scenario = {
  about: "the link between two regions is 250 ms slower, and then one of them dies",
  minutes: 6,
  setting: () => ({ unused: "eu-west" }),
  async play(stage) {
    const { job, regions, network } = stage;
    const [dying, other] = ["eu-west", "us-east"].map((id) => regions.find((at) => at.id === id)) as [Region, Region];
    const km = (place: number): number => kmBetween(stage.placeOf(place), dying.declared);
    const byDistance = [...job.exam.matrix.places.keys()].sort((a, b) => km(a) - km(b));
    const near = questionsOf(job.exam, byDistance.slice(0, 10));
    network.slow(dying.place, other.place, 250);
    await sleep(150 * SECOND);
    const during = await stage.ask(near);
    await stage.mpreg("chaos", "kill", dying.id, "--yes");
    network.slow(dying.place, other.place, 0);
    await sleep(2 * MINUTE);
    const after = await stage.ask(near);
    return [
      choices(job, "routes from nearby, while it is slow", near, during, NO_AIM),
      choices(job, "routes from nearby, 2 minutes after its death", near, after, NO_WORSE),
      choices(job, EVERYWHERE, questionsOf(job.exam), await stage.ask(), NO_WORSE),
    ];
  },
};

/** Two agents are faulty. The first is alone in its place, and the second shares its place with a sound agent. */
function badReporter(about: string, faulty: (job: Job, place: number) => Caller): Scenario {
  return {
    about,
    minutes: 4,
    setting(job) {
      const [alone = 0, shared = 0] = job.exam.callers;
      return { callers: [faulty(job, alone), faulty(job, shared), { place: shared, way: "agent" }] };
    },
    async play(stage, begin) {
      const { job } = stage;
      const [alone = 0, shared = 0] = job.exam.callers;
      await sleep(30 * SECOND);
      const before = await stage.ask(questionsOf(job.exam, [alone, shared]));
      const traffic = begin(FREQUENT);
      const endAt = 3 * MINUTE;
      await traffic.sleepUntil(endAt + IN_FLIGHT_MS);
      const after = await stage.ask();
      // One question is two points here, so a choice that the hubs' links had already changed must not count.
      const unharmed = (subject: string, questions: readonly Question[], answers: Answers): Finding => {
        const earlier = choices(job, subject, questions, before, NO_AIM).value;
        return choices(job, subject, questions, answers, (map) => NO_WORSE(Math.max(map, earlier)));
      };
      const sound = answersOf(traffic.trips(MINUTE, endAt)[2] ?? []);
      return [
        unharmed("routes from a place with only that agent", questionsOf(job.exam, [alone]), after),
        unharmed("routes from a place with a sound agent too", questionsOf(job.exam, [shared]), after),
        unharmed("real requests of the sound agent", traffic.questions[2] ?? [], sound),
        choices(job, EVERYWHERE, questionsOf(job.exam), after, NO_WORSE),
      ];
    },
  };
}

/** An agent that runs in the place with the median distance from the one that it claims. */
function misplaced({ exam: { matrix } }: Job, claims: number): Caller {
  const byDistance = [...matrix.places.keys()].sort(
    (a, b) => msBetween(matrix, claims, a) - msBetween(matrix, claims, b),
  );
  return { place: byDistance[byDistance.length >> 1] as number, claims, way: "agent" };
}

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "fast-pages": checks("checks of pages that answer at once", () => ({ behaviour: atOnce })),
  "even-pages": checks("checks of pages that take 50 ms", () => ({ behaviour: () => ({ pageMs: 50 }) })),
  "slow-pages": checks("checks, and a quarter of the pages take 200 ms", (job) => ({ behaviour: someSlow(job) })),
  neighbours: checks("only other services have checks, and their pages take 250 ms", () => ({ neighbourPageMs: 250 })),
  cdn: checks("checks, and a third of the clusters are behind a CDN", (job) => ({ behaviour: someBehindCdn(job) })),
  hints: checks("checks from hubs that run where their location hint leads", () => ({
    behaviour: atOnce,
    followsHints: true,
  })),
  planet: checks("the same with the 25 hubs of planet.yaml", () => ({
    behaviour: atOnce,
    followsHints: true,
    topology: "planet",
  })),
  sockets: checks("hubs as in hints, no checks, and agents that register five of the clusters", (job) => ({
    followsHints: true,
    callers: callersOf(job, 5, ["agent"]),
    callersRegister: true,
  })),
  agent: learning("traffic through the agent's proxy", { ways: ["agent"], places: 5 }),
  "two-agents": learning("the same with two agents in each place", { ways: ["agent"], places: 4, each: 2 }),
  edge: learning("traffic through the edge's proxy", { ways: ["edge"], places: 5 }),
  client: learning("traffic after the client's routes, without and with local routing", {
    ways: ["client", "local-client"],
    places: 8,
  }),
  "cdn-traffic": learning("traffic, and a third of the clusters are behind a CDN", {
    ways: BOTH_PROXIES,
    places: 6,
    pages: someBehindCdn,
    aim: NO_WORSE,
  }),
  "slow-path": slowPath,
  jitter,
  "dead-region": deadRegion,
  "bad-link": badReporter("an agent's own link adds 80 ms", (_, place) => ({ place, way: "agent", extraMs: 80 })),
  "wrong-place": badReporter("an agent runs far from the place that it claims", misplaced),
};
