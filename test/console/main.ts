/** `npm run screenshots -- DIR` captures the console of the running local planet. */
import { parseArgs } from "node:util";
import { regionOf } from "../../infra/cli/target.ts";
import { control } from "../../infra/local/control-client.ts";
import { DEFAULT_STATE_DIR, readFederationState } from "../../infra/local/federation-state.ts";
import { planetToken } from "../../infra/local/planet-token.ts";
import { startBrowser } from "./browser.ts";
import { takeScreenshots, waitForOutage } from "./screenshots.ts";

const USAGE = `npm run screenshots -- DIR [--outage REGION] [--view path?query …] [--state-dir DIR]
  Saves every view of the local planet in both themes, at desktop and phone width.
  --outage  kills the region first, and starts it again afterwards
  --view    opens a view with this query`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    help: { type: "boolean", short: "h" },
    "state-dir": { type: "string", default: DEFAULT_STATE_DIR },
    outage: { type: "string" },
    view: { type: "string", multiple: true },
  },
});
const directory = positionals[0];
if (values.help || directory === undefined) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}
const planet = await readFederationState(values["state-dir"]);
if (!planet) throw new Error("no planet runs here: npm start");

const outage = values.outage && regionOf(planet, values.outage).region;
const token = await planetToken(values["state-dir"], planet, "admin");
const queries = Object.fromEntries(
  (values.view ?? []).map((view) => [view.split("?")[0], view.slice(view.indexOf("?"))]),
);
const browser = await startBrowser();
const chaos = (action: "kill" | "start", region: string): Promise<unknown> =>
  control(`${planet.supervisor.url}/regions/${encodeURIComponent(region)}/${action}`, planet.control_key, "POST");
try {
  if (outage) {
    await chaos("kill", outage);
    await waitForOutage(browser, { url: planet.url, token }, outage);
  }
  await takeScreenshots(browser, { url: planet.url, token }, directory, queries);
} finally {
  if (outage) await chaos("start", outage);
  await browser.close();
}
