/** Uploads, calls and removes the trial's two Workers. They need no federation. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { reasonOf } from "../../../client/errors.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { parseJson } from "../../../hub-core/base/json/parse-json.ts";
import { compileWorker } from "../../../infra/base/runtime/bundle.ts";
import { loadPlatformSettings } from "../../../infra/base/runtime/platform-settings.ts";
import { type Account, chooseAccount, subdomainOf } from "../../../infra/deploy/account.ts";
import { ABSENT, CloudflareApi, unless } from "../../../infra/deploy/cloudflare-api.ts";
import type { Actions } from "./probe-worker.ts";

const WITHIN_MS = 60_000;
/** A new workers.dev address reaches Cloudflare's machines one by one, and the others answer with a page. */
const NEW_ADDRESS = { attempts: 120, pauseMs: 1_000 };

type Argument<Name extends keyof Actions> = Parameters<Actions[Name]> extends [] ? null : Parameters<Actions[Name]>[0];

export interface Answer<Name extends keyof Actions> {
  readonly result: Awaited<ReturnType<Actions[Name]>>;
  /** The data centre that has answered. */
  readonly colo: string;
}

export class Probes {
  readonly account: Account;
  readonly front: string;
  readonly #bound: string;
  readonly #base: string;
  readonly #token: string;
  readonly #secret = randomBytes(32).toHex();
  #address = "";

  /** The Workers are named `mpreg-NAME-probe-…`. */
  static async open(name: string, env: Readonly<Record<string, string | undefined>>): Promise<Probes> {
    const token = env.CLOUDFLARE_API_TOKEN?.trim();
    if (!token) throw new Error("CLOUDFLARE_API_TOKEN is not set");
    const base = env.CLOUDFLARE_API_BASE_URL || "https://api.cloudflare.com/client/v4";
    const api = new CloudflareApi(base, { token }, () => undefined);
    const account = await chooseAccount(api, { id: env.CLOUDFLARE_ACCOUNT_ID, subdomain: undefined, host: undefined });
    return new Probes(name, account, base, token);
  }

  constructor(name: string, account: Account, base: string, token: string) {
    this.account = account;
    this.front = `mpreg-${name}-probe-front`;
    this.#bound = `mpreg-${name}-probe-bound`;
    this.#base = base;
    this.#token = token;
  }

  /** Both get the compatibility settings of a region. Returns when the front answers. */
  async upload(fileUrl: string): Promise<void> {
    const { api, path } = this.account;
    const subdomain = await subdomainOf(this.account);
    if (subdomain === null) throw new Error("the account has no workers.dev subdomain");
    const addressOf = (script: string): string => `https://${script}.${subdomain}.workers.dev`;
    const code = await compileWorker(join(import.meta.dirname, "probe-worker.ts"));
    const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
    const put = async (script: string, bindings: readonly object[], more = {}): Promise<void> => {
      const metadata = {
        main_module: "main.mjs",
        compatibility_date: compatibilityDate,
        compatibility_flags: compatibilityFlags,
        bindings: [
          { type: "secret_text", name: "SECRET", text: this.#secret },
          { type: "plain_text", name: "ADDRESS", text: addressOf(script) },
          ...bindings,
        ],
        ...more,
      };
      const form = new FormData();
      form.set("metadata", JSON.stringify(metadata));
      form.set("main.mjs", new Blob([code.slice()], { type: "application/javascript+module" }), "main.mjs");
      await this.#send("PUT", `${path}/workers/scripts/${script}`, form);
      await api.call("POST", `${path}/workers/scripts/${script}/subdomain`, { enabled: true });
    };
    await put(this.#bound, []);
    await put(
      this.front,
      [
        { type: "service", name: "BOUND", service: this.#bound },
        { type: "durable_object_namespace", name: "HUB", class_name: "EmptyHub" },
        ...(fileUrl ? [{ type: "plain_text", name: "FILE_URL", text: fileUrl }] : []),
      ],
      { migrations: { new_tag: "v1", steps: [{ new_sqlite_classes: ["EmptyHub"] }] } },
    );
    this.#address = addressOf(this.front);
    for (let attempt = 1; ; attempt++) {
      try {
        return void (await this.ask("identify", null, "bound"));
      } catch (error) {
        if (attempt === NEW_ADDRESS.attempts || error instanceof UnknownAddress) throw error;
        await sleep(NEW_ADDRESS.pauseMs);
      }
    }
  }

  /** Deleting the front also deletes its objects. One failure does not spare the other Worker. */
  async remove(): Promise<void> {
    const { api, path } = this.account;
    const left: string[] = [];
    for (const script of [this.front, this.#bound]) {
      const remove = (): Promise<unknown> =>
        unless(ABSENT, api.call("DELETE", `${path}/workers/scripts/${script}?force=true`));
      await remove()
        .catch(remove)
        .catch((error: Error) => left.push(`${script} was not removed: ${error.message}`));
    }
    if (left.length > 0) throw new Error(left.join("\n"));
  }

  /** Each call has a new connection, as a new visitor has, so that it may reach another machine. */
  async ask<Name extends keyof Actions>(
    action: Name,
    argument: Argument<Name>,
    worker: "front" | "bound" = "front",
  ): Promise<Answer<Name>> {
    const url = `${this.#address}${worker === "bound" ? "/bound" : ""}/${action}`;
    const headers = { authorization: `Bearer ${this.#secret}`, connection: "close" };
    let last = "";
    for (let attempt = 0; attempt < NEW_ADDRESS.attempts; attempt++) {
      const init = { method: "POST", headers, body: JSON.stringify(argument), signal: AbortSignal.timeout(WITHIN_MS) };
      const response = await fetchAsMpreg(url, init).catch((error: unknown) => {
        throw new Error(`${url} does not answer (${reasonOf(error)})`);
      });
      const text = await response.text();
      const answer = parseJson(text);
      if (response.ok && answer !== undefined) return answer as Answer<Name>;
      last = `${url} answered ${response.status}: ${text.slice(0, 200)}`;
      // Any other failure may have run the action, and a repetition would then change what is counted.
      if (response.status !== 404 && !/\b1104\b|script not found|nothing here yet/i.test(text)) throw new Error(last);
      await sleep(NEW_ADDRESS.pauseMs);
    }
    throw new UnknownAddress(last);
  }

  /** Runs a query of Cloudflare's GraphQL Analytics API, and returns its `data`. */
  async analytics<Data>(query: string, variables: object): Promise<Data> {
    const body = new Blob([JSON.stringify({ query, variables })], { type: "application/json" });
    return (await this.#send<{ data: Data }>("POST", "/graphql", body)).data;
  }

  /** For the calls that lack the JSON body or the envelope that `CloudflareApi` expects. */
  async #send<Body>(method: string, path: string, body: FormData | Blob): Promise<Body> {
    const headers = { authorization: `Bearer ${this.#token}` };
    const response = await fetchAsMpreg(this.#base + path, {
      method,
      headers,
      body,
      signal: AbortSignal.timeout(WITHIN_MS),
    });
    const answer = (await response.json().catch(() => ({}))) as Body & { errors?: { message: string }[] | null };
    // GraphQL reports a refusal with the status 200.
    const reasons = (answer.errors ?? []).map(({ message }) => message).join("; ");
    if (!response.ok || reasons)
      throw new Error(`Cloudflare answered ${response.status} to ${method} ${path}: ${reasons}`);
    return answer;
  }
}

class UnknownAddress extends Error {}
