/**
 * `npm run deploy:trial`: runs the named steps of .github/workflows/trial.yml against the stand-in. Exits with 1 if a step
 * fails, or if the account is not empty afterwards. With `--fail`, the third upload is refused and the later steps must
 * still work. With `--cloudflare`, the steps use the account of CLOUDFLARE_API_TOKEN instead.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { ROOT } from "../../../infra/base/layout.ts";
import { startAccount } from "../stand-in/account.ts";

interface Step {
  readonly name?: string;
  readonly if?: string;
  readonly run?: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

const { values } = parseArgs({ options: { fail: { type: "boolean" }, cloudflare: { type: "boolean" } } });
if (values.cloudflare && (values.fail || !process.env.CLOUDFLARE_API_TOKEN)) {
  console.error(values.fail ? "--fail works only with the stand-in." : "--cloudflare needs CLOUDFLARE_API_TOKEN.");
  process.exit(2);
}
const workflow = parse(await readFile(join(ROOT, ".github/workflows/trial.yml"), "utf8"));
const directory = await mkdtemp(join(tmpdir(), "mpreg-trial-"));
const files = { GITHUB_PATH: join(directory, "path"), GITHUB_STEP_SUMMARY: join(directory, "summary") };
const written = (file: string): Promise<string> => readFile(file, "utf8").catch(() => "");

/** Returns the names of the steps that have failed. */
async function runSteps(account: Variables): Promise<string[]> {
  const failed: string[] = [];
  const runId = String(Math.floor(Date.now() / 100));
  let isCancelled = false;
  let cancelStep = (): void => undefined;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => {
      isCancelled = true;
      cancelStep();
    });
  for (const { name, if: condition = "", run = "" } of workflow.jobs.trial.steps as Step[]) {
    const isRemoval = condition.startsWith("always()");
    const mayRun = isRemoval || (!isCancelled && (failed.length === 0 || condition.includes("!cancelled()")));
    if (name === undefined || !mayRun) continue;
    console.log(`== ${name}`);
    const added = (await written(files.GITHUB_PATH)).split("\n").filter(Boolean);
    const env = {
      // GitHub gives a secret that is not set as an empty text.
      CLOUDFLARE_ACCOUNT_ID: "",
      ...account,
      ...files,
      PATH: [...added, dirname(process.execPath), "/usr/bin", "/bin"].join(delimiter),
      HOME: directory,
      CI: "true",
      GITHUB_WORKSPACE: ROOT,
      GITHUB_RUN_ID: runId,
      GITHUB_RUN_ATTEMPT: "1",
    };
    // In a process group of its own, a removal does not get the terminal's Ctrl-C.
    const shell = spawn("bash", ["-eo", "pipefail", "-c", run], {
      cwd: directory,
      env,
      stdio: ["ignore", "inherit", "inherit"],
      detached: true,
    });
    if (!isRemoval) cancelStep = () => void (shell.pid && process.kill(-shell.pid, "SIGINT"));
    if ((await once(shell, "exit"))[0] !== 0) failed.push(name);
    cancelStep = () => undefined;
  }
  return isCancelled && failed.length === 0 ? ["(cancelled)"] : failed;
}

async function faultsOnStandIn(): Promise<string[]> {
  const { cloudflare, network, env, close } = await startAccount(directory, "acme");
  if (values.fail) cloudflare.faults = [{ call: /^PUT .*\/scripts\/mpreg-trial-.*-us-east$/, status: 400 }];
  const failed = await runSteps({ ...env, TRIAL_FILE_URL: `${await network.serveFiles()}/film.mp4` });
  const summary = await written(files.GITHUB_STEP_SUMMARY);
  const verdicts = [...summary.matchAll(/: (.*)\n +assumed: /g)].map(([, verdict]) => verdict);
  const faults = [
    failed.join() !== (values.fail ? "Deploy" : "") && `the steps that failed: ${failed.join(", ") || "none"}`,
    !values.fail && !summary.includes("writes: ") && "the run's summary lacks the measurements",
    [...new Set(verdicts)].join() !== "as assumed" && "the run's summary does not confirm each assumption",
    ...[...cloudflare.scripts.keys()].map((script) => `${script} was not removed`),
    ...cloudflare.namespaces.map(({ title }) => `${title} was not removed`),
    ...cloudflare.unknownCalls.map((call) => `the stand-in does not know ${call}`),
  ];
  await close();
  return faults.filter((fault) => fault !== false);
}

async function faultsOnCloudflare(): Promise<string[]> {
  // Variables such as MPREG_URL and JWT_SECRET_KEY belong to the user's own federation.
  const own = Object.entries(process.env).filter(([name]) => !/^(MPREG|JWT)_/.test(name));
  const failed = await runSteps({ ...workflow.env, ...Object.fromEntries(own) });
  const advice = "Delete the Workers and KV namespaces named mpreg-trial-… in the dashboard, because hubs are billed.";
  return failed.map((name) => `the step that failed: ${name}${name.startsWith("Remove") ? `. ${advice}` : ""}`);
}

const faults = await (values.cloudflare ? faultsOnCloudflare() : faultsOnStandIn());
await rm(directory, { recursive: true, force: true });
console.log(faults.length === 0 ? "The workflow did what it should, and removed its Workers." : faults.join("\n"));
process.exit(faults.length === 0 ? 0 : 1);
