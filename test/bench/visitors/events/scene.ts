/** The copies and the visitors of one run. It knows nothing of MPREG, and works in virtual and in real time. */
import { Random } from "../../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import { sleep, within } from "../../../../lib/waits.ts";
import { cableRoundTripMs } from "../../bill/cables.ts";
import type { DataCentre } from "../../bill/platform.ts";
import { DATA_CENTRES, dataCentre } from "../data-centres.ts";
import { type Application, Browser, BUILD, drawRoute, SCRIPTS } from "./applications.ts";
import { CLOSED, Copy, NEW_BUILD, OLD_BUILD, PAGE_MS, POLL_PATH } from "./copy.ts";
import { EVENTS, type Event, type Run, SETTINGS, type Setting, WORLD } from "./list.ts";

export const VISIT_HEADER = "x-visit";
export const COPY_HEADER = "x-copy";
export const ORIGIN = "https://checkout.shop.test";
/** Visitors come for this long before the event. */
export const WARM_UP_MS: DurationMs = 40_000;
/** The other namespace has more failing services than a hub is likely to follow at once. One has the shop's name. */
export const OTHER_SERVICES = ["checkout", ...Array.from({ length: 11 }, (_, at) => `other-${at}`)];
/** A visitor gives up after this time. */
const PATIENCE_MS: DurationMs = 35_000;
/** A read may go to a second copy after 3 s of silence. The first copy may have got it a little later. */
const SILENCE_MS: DurationMs = 2_900;
/** An answer may be under way for this long while the read is sent to a second copy. */
const CROSSING_MS: DurationMs = 200;
/** Each three seeds share a row, and each of them puts the event into another of its cities. */
const CITIES = ["FRA IAD SIN", "LHR SJC NRT", "MAD ORD HKG", "WAW DFW BOM"].map((row) => row.split(" "));
const KINDS = ["read", "signed-in", "write"] as const;
const PAGES = ["items", "cart", "search", "account"];
const SIGNED_IN_VISITORS = 40;
/** An application's clients near the first copy, and those of all other cities. */
const CLIENTS = { near: 20, far: 6 };
/** Visits a second in the city of each other copy. */
const OTHER_RPS = 0.3;
const INTRUDER_RPS = { visitor: 2, anonymous: 2, namespace: 8 };
const AMPLE_WORKERS = 200;
/** The capacity for a surge is this multiple of the usual visits, and at least that of four workers. */
const HEADROOM = 2;

export interface Visit {
  /** The time since the beginning of the event. */
  readonly at: DurationMs;
  readonly from: DataCentre;
  /** Only the visits near the first copy are counted. */
  readonly sender: "near" | "far" | NonNullable<Event["intruder"]>;
  readonly kind: (typeof KINDS)[number];
  /** Numbers the visitor, who has one address. */
  readonly person: number;
  readonly service: string;
  readonly path: string;
  readonly workMs: DurationMs;
  readonly failsAt?: "first" | "all";
  /** The status of that failure, which is usually 500. */
  readonly failsWith?: number;
}

export interface Answer {
  /** 0 if there was no response. */
  readonly status: number;
  readonly copy: string | null;
  readonly setCookies?: readonly string[];
}

export interface Outcome extends Visit, Answer {
  /** The time beyond the page's usual work. */
  readonly waitedMs: DurationMs;
  /** The number of times that it has reached a copy. */
  readonly arrivals: number;
  /** The copy that it has reached first. */
  readonly reached?: Pick<Copy, "id" | "build"> | undefined;
  /** That copy had answered nothing for `SILENCE_MS` before a second one got the request. */
  readonly metSilence?: boolean;
  /** That copy has answered it with an error. */
  readonly metError?: boolean;
}

interface Arrival {
  readonly copy: Copy;
  readonly at: Millis;
  status?: number;
}

export interface Message {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body?: string;
}

export type Send = (visit: Visit, message: Message) => Promise<Answer>;

export class Scene {
  readonly run: Run;
  readonly event: Event;
  readonly setting: Setting;
  readonly copies: readonly [Copy, ...Copy[]];
  /** The copy with the new build, which is registered when the event begins. */
  readonly canary: Copy | undefined;
  readonly services: readonly string[];
  /** The copies of the other namespace. */
  readonly strangers: readonly Copy[];
  readonly visits: readonly Visit[];
  beganAt: Millis = Infinity;
  /** The requests to the shop's copies since the event that belong to no visit, such as checks. */
  checks = 0;
  readonly #random: Random;
  /** By the number of the visit. */
  readonly #arrivals: Arrival[][];
  readonly #answeredAt = new Map<Copy, Millis[]>();
  readonly #browsers = new Map<number, Browser>();

  constructor(run: Run) {
    this.run = run;
    this.event = EVENTS[run.event];
    this.setting = SETTINGS[run.setting];
    this.#random = new Random(run.seed + 1_000);
    const row = CITIES[Math.floor((run.seed - 1) / 3) % CITIES.length] as string[];
    const cities = row.map((_, at) => dataCentre(row[(at + run.seed - 1) % row.length] as string));
    const near = nearTo(cities).slice(0, this.setting.dataCentres);
    const nearRps = this.setting.rps * (this.setting.dataCentres === WORLD ? near.length / WORLD : 1);
    const workers = this.event.surge
      ? Math.max(4, Math.ceil((HEADROOM * nearRps * PAGE_MS) / 1_000))
      : (this.event.workers ?? AMPLE_WORKERS);
    const copiesOf = (name: string, places: readonly DataCentre[]): Copy[] =>
      places.map((place) => new Copy(`${name}-${place.colo?.toLowerCase()}`, place, workers));
    const region = nearTo(cities).slice(0, SETTINGS.quiet.dataCentres);
    const neighbours = Array.from(
      { length: this.event.neighbours ?? 0 },
      (_, at) => new Copy(`neighbour-${at}`, region[at % region.length] as DataCentre, workers),
    );
    this.copies = [...copiesOf("checkout", this.event.isOnlyCopy ? cities.slice(0, 1) : cities), ...neighbours] as [
      Copy,
    ];
    this.canary = this.event.isRelease ? new Copy("next", this.copies[0].place, workers, NEW_BUILD) : undefined;
    this.services = Array.from({ length: this.event.services ?? 1 }, (_, at) => (at ? `service-${at}` : "checkout"));
    this.strangers = this.event.intruder === "namespace" ? copiesOf("stranger", cities) : [];
    const surgeRps = ((this.event.surge ?? 0) * workers * 1_000) / PAGE_MS;
    this.visits = [
      ...this.#visitsFrom("near", near, nearRps, -WARM_UP_MS),
      ...this.#farVisits(near, cities.slice(1)),
      ...this.#visitsFrom("near", near, Math.max(0, surgeRps - nearRps), 0),
      ...this.#intrusions(near),
    ].sort((a, b) => a.at - b.at);
    this.#arrivals = this.visits.map(() => []);
  }

  /** Lets `copy` answer a request. `number` is the value of its `VISIT_HEADER`. */
  async serve(copy: Copy, path: string, number: string | null | undefined): Promise<number> {
    const at = Number(number ?? -1);
    const visit = this.visits[at];
    const arrival: Arrival = { copy, at: Date.now() };
    if (visit) this.#arrivals[at]?.push(arrival);
    else if (Date.now() >= this.beganAt && this.copies.includes(copy)) this.checks += 1;
    const isPoison = visit?.failsAt === "all" || (visit?.failsAt === "first" && copy === this.copies[0]);
    const status = await copy.answer({
      path,
      workMs: visit?.workMs ?? PAGE_MS,
      isWrite: visit?.kind === "write",
      isPoison,
      isUnknown: path.startsWith("/.") || (path.startsWith(SCRIPTS) && !path.includes(copy.build)),
    });
    if (status !== CLOSED) this.#answeredAt.getOrInsert(copy, []).push(Date.now());
    arrival.status = visit?.failsWith ?? status;
    return arrival.status;
  }

  /** Plays the control, in which nothing stands between a client and its nearest copy. */
  playDirectly(): Promise<Outcome[]> {
    return this.play(async ({ from, path }, { headers }) => {
      const tripMs = ({ place }: Copy): DurationMs => cableRoundTripMs(from, place);
      const copy = this.copies.reduce((best, it) => (tripMs(it) < tripMs(best) ? it : best));
      return { status: await this.serve(copy, path, headers[VISIT_HEADER]), copy: copy.id };
    });
  }

  async play(send: Send): Promise<Outcome[]> {
    this.beganAt = Date.now() + WARM_UP_MS;
    for (const copy of this.copies) copy.suffer(this.event.usual ?? {});
    void sleep(WARM_UP_MS).then(() => this.event.happen?.(this.copies[0], this.copies, this.#random));
    const open = [];
    for (const [number, visit] of this.visits.entries()) {
      const earlyMs = this.beganAt + visit.at - Date.now();
      if (earlyMs > 0) await sleep(earlyMs);
      const patienceMs = PATIENCE_MS + (this.event.application ? visit.workMs : 0);
      open.push(outcomeOf(visit, this.#ask(visit, messageOf(visit, number, this.event), send), patienceMs));
    }
    return (await Promise.all(open)).map((outcome, number) => {
      const arrivals = this.#arrivals[number] as Arrival[];
      return {
        ...outcome,
        arrivals: arrivals.length,
        reached: arrivals[0]?.copy,
        metSilence: this.#metSilence(arrivals),
        metError: (arrivals[0]?.status ?? 0) >= 400,
      };
    });
  }

  async #ask(visit: Visit, message: Message, send: Send): Promise<Answer> {
    if (this.event.application?.client !== "browser") return send(visit, message);
    const browser = this.#browsers.getOrInsertComputed(visit.person, () => new Browser(OLD_BUILD));
    const path = visit.path.replace(BUILD, browser.build);
    const headers = { ...message.headers, ...browser.headersFor(ORIGIN, path, message.headers.cookie) };
    const answer = await send({ ...visit, path }, { ...message, headers });
    const build = answer.copy === this.canary?.id ? NEW_BUILD : OLD_BUILD;
    browser.receive(path, answer.status === 200 ? build : undefined, answer.setCookies ?? []);
    return answer;
  }

  #metSilence([first, second]: readonly Arrival[]): boolean {
    if (!first || !second) return false;
    const answeredAt = this.#answeredAt.get(first.copy)?.findLast((at) => at < second.at - CROSSING_MS) ?? 0;
    return second.at - Math.max(first.at, answeredAt) >= SILENCE_MS;
  }

  #farVisits(near: readonly DataCentre[], cities: readonly DataCentre[]): Visit[] {
    if (this.setting.dataCentres !== WORLD)
      return this.#visitsFrom("far", cities, OTHER_RPS * cities.length, -WARM_UP_MS);
    const far = DATA_CENTRES.filter((it) => !near.includes(it));
    return this.#visitsFrom("far", far, (this.setting.rps * far.length) / WORLD, -WARM_UP_MS);
  }

  /** The intruders use many pages, so that no page explains their errors. */
  #intrusions(near: readonly DataCentre[]): Visit[] {
    const { intruder } = this.event;
    if (!intruder) return [];
    const isStranger = intruder === "namespace";
    // A crowded hub is already crowded when the shop needs it.
    const from = isStranger && this.event.happen ? -WARM_UP_MS / 2 : 0;
    return this.#visitsFrom(intruder, near, INTRUDER_RPS[intruder], from).map((visit) => ({
      ...visit,
      failsAt: isStranger ? "all" : "first",
      ...(isStranger && { service: this.#random.pick(OTHER_SERVICES) as string }),
      ...(intruder === "visitor" && { person: 0, from: near[0] as DataCentre }),
    }));
  }

  /** A Poisson process. Signed-in visitors return to their data centre, and each of the others comes once. */
  #visitsFrom(sender: Visit["sender"], places: readonly DataCentre[], rps: number, from: DurationMs): Visit[] {
    const random = this.#random;
    const { application, hasOnlyReads } = this.event;
    const regulars = Math.max(SIGNED_IN_VISITORS, places.length, Math.round(20 * rps));
    const firstRegular = 1 + random.below(2 ** 16);
    const gapMs = (): DurationMs => (-1_000 * Math.log(1 - random.float())) / rps;
    const visits: Visit[] = [];
    for (let at = from + gapMs(); at < this.run.seconds * 1_000; at += gapMs()) {
      if (application) {
        visits.push(this.#call(application, sender, places, Math.round(at), visits.length));
        continue;
      }
      const kind = hasOnlyReads ? "read" : (random.pick(KINDS) as Visit["kind"]);
      const person = kind === "read" ? 1 + random.below(2 ** 17 - 1) : firstRegular + random.below(regulars);
      const place = places[person % places.length] as DataCentre;
      visits.push({
        at: Math.round(at),
        from: place,
        sender,
        kind,
        person,
        service: this.services.length > 1 ? (random.pick(this.services) as string) : "checkout",
        ...this.#page(kind, at),
      });
    }
    return visits;
  }

  /** The clients first come in turn, so that each has its copy before the event. */
  #call(
    application: Application,
    sender: Visit["sender"],
    places: readonly DataCentre[],
    at: DurationMs,
    turn: number,
  ): Visit {
    const random = this.#random;
    const [clients, first] = sender === "near" ? [CLIENTS.near, 0] : [CLIENTS.far, CLIENTS.near];
    const client = turn < clients ? turn : random.below(clients);
    const route = drawRoute(application, at, sender === "near", random);
    const {
      path,
      isWrite,
      ms: [least, most],
      failsWith,
    } = route;
    return {
      at,
      from: places[client % places.length] as DataCentre,
      sender,
      kind: isWrite ? "write" : client % 2 === 0 ? "read" : "signed-in",
      person: 100 * this.run.seed + first + client,
      service: "checkout",
      path: path.replace("*", String(random.below(100_000))),
      workMs: least + random.below(most - least + 1),
      ...(failsWith && { failsAt: "all", failsWith }),
    };
  }

  #page(kind: Visit["kind"], at: DurationMs): Pick<Visit, "path" | "workMs" | "failsAt"> {
    const random = this.#random;
    const { slowReads, badPage = 0 } = this.event;
    const draw = random.float();
    const item = random.below(500);
    const workMs = Math.round(random.jitter(PAGE_MS, 0.5));
    if (at >= 0 && draw < badPage) return { path: "/wishlist", workMs, failsAt: "all" };
    if (kind === "write" || draw >= (slowReads?.share ?? 0)) return { path: `/${random.pick(PAGES)}/${item}`, workMs };
    return slowReads?.kind === "poll"
      ? { path: `${POLL_PATH}?after=${item}`, workMs: 25_000 }
      : { path: `/reports/${item}`, workMs: 15 * workMs };
  }
}

/** Returns the data centres whose nearest city is clearly the first one, nearest first. */
function nearTo([first, ...others]: readonly DataCentre[]): DataCentre[] {
  const tripMs = (from: DataCentre): DurationMs => cableRoundTripMs(from, first as DataCentre);
  return DATA_CENTRES.filter((from) => others.every((to) => cableRoundTripMs(from, to) > 1.5 * tripMs(from))).sort(
    (a, b) => tripMs(a) - tripMs(b),
  );
}

function messageOf({ kind, person }: Visit, number: number, { application, uploadBytes = 0 }: Event): Message {
  const isProgram = application?.client === "program";
  const headers = {
    [VISIT_HEADER]: String(number),
    "cf-connecting-ip": `198.${18 + ((person >> 16) & 1)}.${(person >> 8) & 255}.${person & 255}`,
    accept: isProgram ? "application/json, text/event-stream" : "text/html",
    ...(kind !== "read" && !isProgram && { cookie: `session=${person}` }),
  };
  if (kind !== "write") return { method: "GET", headers };
  const body = `order=${number}`.padEnd(uploadBytes);
  return { method: "POST", headers: { ...headers, "content-length": String(body.length) }, body };
}

async function outcomeOf(
  visit: Visit,
  answering: Promise<Answer>,
  patienceMs: DurationMs,
): Promise<Omit<Outcome, "arrivals">> {
  const startedAt = Date.now();
  const answer = await within(patienceMs, answering).catch(() => null);
  return { ...visit, status: 0, copy: null, ...answer, waitedMs: Date.now() - startedAt - visit.workMs };
}
