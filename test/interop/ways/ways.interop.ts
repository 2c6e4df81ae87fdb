/** Whatever works directly or behind nginx must work behind a site. `SEED=7 EXCHANGES=2000` tries other exchanges. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import pLimit from "p-limit";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { DistantOrigin } from "../../../infra/base/http/distant-origin.test-helper.ts";
import { ROOT } from "../../../infra/base/layout.ts";
import { within } from "../../../lib/waits.ts";
import { startBrowser } from "../../console/browser.ts";
import { ask } from "../../planet/tunnel-lab.ts";
import { describeInPrivateNetwork } from "../private-network.ts";
import { Sandbox } from "../programs.ts";
import { APPLICATIONS, PROGRAMS } from "./applications.ts";
import { type Exchange, generate, type Outcome, Player, type Seen } from "./exchanges.ts";
import { EVENTUALLY, Lab, WAYS, type Way } from "./lab.ts";

const SEED = Number(process.env.SEED ?? 1);
const EXCHANGES = await generate(SEED, Number(process.env.EXCHANGES ?? 200));
const GENERATED = { id: "generated" };
const DISTANT = { id: "distant", isGrpc: true };
const PAGE = readFileSync(join(ROOT, "docs/sites/FIRST-SITE.md"), "utf8").split("\n");

const answers = ({ port, host }: URL): Promise<void> =>
  vi.waitFor(async () => {
    const answer = await ask(`http://127.0.0.1:${port}`, { headers: { host } });
    expect(answer.resume().statusCode).toBeLessThan(500);
  }, EVENTUALLY);

/** Removes what "Limits of the Worker runtime" in docs/sites/REQUESTS.md says that a Worker changes. */
function withinWorkerLimits({ reason, interims, trailers, lines, path, events, ...rest }: Seen): Seen {
  return {
    ...rest,
    ...(lines && { lines: [...new Headers(lines)] }),
    ...(path && { path: new URL(`http://site${path}`).href }),
    ...(events && { events: events.filter((event) => !event.startsWith("ping")) }),
  };
}

describeInPrivateNetwork(PROGRAMS, "every way to an application", () => {
  const lab = new Lab(new Sandbox(), [GENERATED, ...APPLICATIONS, DISTANT]);
  let browser: Browser | undefined;

  beforeAll(() => lab.start());
  afterAll(() => Promise.all([browser?.close(), lab.stop()]));

  async function newPage(): Promise<Page> {
    browser ??= await startBrowser();
    const page = await browser.newPage();
    page.setDefaultTimeout(EVENTUALLY.timeout);
    onTestFinished(() => page.close());
    return page;
  }

  describe(`${EXCHANGES.length} generated exchanges of seed ${SEED}`, () => {
    const player = new Player();
    const playAll = (site: URL, exchanges: readonly Exchange[]): Promise<(Outcome | string)[]> =>
      pLimit(8).map(
        exchanges,
        async (exchange) => (await within(60_000, player.play(exchange, site).catch(String))) ?? "it hangs",
      );
    const direct = new Map<Exchange, Outcome | string | undefined>();

    beforeAll(async () => {
      const port = lab.portOf(GENERATED);
      await Promise.all([once(player.server.listen(port, "127.0.0.1"), "listening"), lab.openTunnels(GENERATED)]);
      const outcomes = await playAll(new URL(`http://127.0.0.1:${port}`), EXCHANGES);
      expect(outcomes.filter((outcome) => typeof outcome === "string")).toEqual([]);
      for (const [i, exchange] of EXCHANGES.entries()) direct.set(exchange, outcomes[i]);
    });
    afterAll(() => lab.closeTunnels().then(() => player.server.close().closeAllConnections()));

    async function expectTheSame(way: Way, exchanges: readonly Exchange[], kept = (seen: Seen) => seen): Promise<void> {
      const site = lab.siteOf(GENERATED, way);
      const compared = (outcome: Outcome | string | undefined): unknown =>
        typeof outcome === "object"
          ? { visitor: kept(outcome.visitor), application: kept(outcome.application) }
          : outcome;
      await answers(site);
      const outcomes = await playAll(site, exchanges);
      for (const [i, exchange] of exchanges.entries()) {
        const shown = JSON.stringify(exchange).replace(/(.)\1{99,}/g, "$1…");
        expect.soft(compared(outcomes[i]), `${way} ${shown}`).toEqual(compared(direct.get(exchange)));
      }
      await expect.poll(() => lab.openStreams, EVENTUALLY).toBe(0);
    }

    test.each(["node-address", "node-tunnel"] as const)("both ends see the same through %s as directly", (way) =>
      expectTheSame(way, EXCHANGES),
    );

    test.each(["worker-address", "worker-tunnel"] as const)("%s has only the documented differences", (way) =>
      expectTheSame(way, EXCHANGES.filter(passesWorker), withinWorkerLimits),
    );
  });

  test("a distant gRPC server sends 1 MB in a round trip and outlives a lost connection, as behind nginx", async () => {
    const origin = new DistantOrigin();
    await Promise.all([origin.listen(lab.portOf(DISTANT), 25), lab.openTunnels(DISTANT)]);
    onTestFinished(() => lab.closeTunnels());
    const callers = (["nginx", "node-address", "node-tunnel"] as const).map((way) => {
      const { port, host } = lab.siteOf(DISTANT, way);
      const session = connect(`http://127.0.0.1:${port}`);
      onTestFinished(() => session.destroy());
      const head = { ":method": "POST", ":authority": host, "content-type": "application/grpc" };
      const call = (path: string, withinMs: number) =>
        session.request({ ...head, ":path": path }, { signal: AbortSignal.timeout(withinMs) }).end("x");
      return { way, call, received: 0 };
    });
    const allAreServed = (): Promise<unknown> =>
      Promise.all(
        callers.map(({ way, call }) =>
          vi.waitFor(async () => expect(await text(call("/", 2_000)), way).toBe("ok"), EVENTUALLY),
        ),
      );
    await allAreServed();
    for (const caller of callers) {
      const stream = caller.call("/held", 2 * EVENTUALLY.timeout).on("error", () => undefined);
      await once(stream, "data");
      stream.on("data", (bytes) => {
        caller.received += bytes.length;
      });
    }
    // No update of a window reaches the server now, so it sends only what one round trip allows.
    origin.lose();
    for (const stream of origin.held) stream.write(Buffer.alloc(1e6));
    await expect.poll(() => callers.map(({ received }) => received), EVENTUALLY).toEqual([1e6, 1e6, 1e6]);
    await allAreServed();
  });

  describe.each(APPLICATIONS)("$title", (application) => {
    const row = PAGE.find((line) => line.startsWith(`| ${application.title}`));
    const cells = row?.split(/ ?\| ?/).slice(-1 - WAYS.length) ?? [];

    beforeAll(async () => {
      const port = lab.portOf(application);
      await Promise.all([application.start(lab, port), lab.openTunnels(application)]);
      await answers(new URL(`http://127.0.0.1:${port}`));
    });
    afterAll(() => lab.closeTunnels());

    test.each(WAYS.map((way, i) => [way, cells[i]] as const))(
      "through %s, the manual's %j is true",
      async (way, cell) => {
        const site = lab.siteOf(application, way);
        if (way.endsWith("tunnel")) await answers(site);
        const job = application.use({ lab, site, name: `${application.id}-${way}`, newPage });
        if (cell === "yes") await job;
        else await expect(job).rejects.toThrow(application.refusal ?? "a known refusal");
      },
    );
  });
});

/** "Limits of the Worker runtime" says that a Worker refuses the others. */
function passesWorker(exchange: Exchange): boolean {
  return exchange.kind === "plain" ? exchange.method !== "MKCALENDAR" : exchange.kind === "websocket";
}
