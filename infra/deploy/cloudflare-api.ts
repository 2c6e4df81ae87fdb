/** Calls Cloudflare's API, for what wrangler has no command. It uses wrangler's credentials and address. */
import { setTimeout as sleep } from "node:timers/promises";
import { reasonOf } from "../../client/errors.ts";
import { fetchAsMpreg } from "../../client/user-agent.ts";
import type { Login } from "./wrangler.ts";

/** A problem with the account. The message says what to do. */
export class AccountProblem extends Error {}

export class ApiRefusal extends AccountProblem {
  readonly status: number;
  readonly codes: readonly number[];

  constructor(call: string, status: number, errors: Envelope<unknown>["errors"] = []) {
    const reasons = errors.map(({ message, code }) => `${message} (code ${code})`).join("; ");
    super(`Cloudflare answered ${status} to ${call}: ${reasons || "no reason was given"}`);
    this.status = status;
    this.codes = errors.map(({ code }) => code);
  }
}

interface Envelope<T> {
  readonly success?: boolean;
  readonly result: T;
  readonly errors?: readonly { readonly code: number; readonly message: string }[];
  readonly result_info?: Readonly<Partial<Record<"page" | "per_page" | "total_pages" | "total_count", number>>>;
}

export interface Persistence {
  readonly timeoutMs: number;
  readonly attempts: number;
}

const USUAL: Persistence = { timeoutMs: 30_000, attempts: 5 };
/** For a question that only adds to a message, so that it does not hold up a command. */
export const LOOK_UP: Persistence = { timeoutMs: 5_000, attempts: 1 };
/** Cloudflare blocks a token for five minutes when it exceeds the rate limit. */
const LONGEST_WAIT_S = 300;

export class CloudflareApi {
  readonly #base: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #onWait: (seconds: number) => void;

  constructor(base: string, login: Login, onWait: (seconds: number) => void) {
    this.#base = base.replace(/\/+$/, "");
    this.#headers =
      "token" in login
        ? { authorization: `Bearer ${login.token}` }
        : { "x-auth-key": login.key, "x-auth-email": login.email };
    this.#onWait = onWait;
  }

  async call<T>(method: string, path: string, body?: object, persistence?: Persistence): Promise<T> {
    return (await this.#send<T>(method, path, body, persistence)).result;
  }

  /** Reads every page. */
  async list<T>(path: string, filter: Readonly<Record<string, string>> = {}): Promise<T[]> {
    const all: T[] = [];
    for (let page = 1; ; page++) {
      // Lists that have only one page take no such parameter.
      const query = new URLSearchParams({ ...filter, ...(page > 1 && { page: String(page) }) });
      const { result, result_info: info } = await this.#send<T[] | null>("GET", `${path}?${query}`);
      if (!result?.length || (page > 1 && info?.page !== page)) return all;
      all.push(...result);
      // The API's schema promises no totals. Without them, only a full page shows that another may follow.
      const { total_pages: pages, total_count: count, per_page: size } = info ?? {};
      if (pages ? page >= pages : count ? all.length >= count : result.length !== size) return all;
    }
  }

  async #send<T>(method: string, path: string, body?: object, { timeoutMs, attempts } = USUAL): Promise<Envelope<T>> {
    for (let attempt = 1; ; attempt++) {
      const response = await fetchAsMpreg(this.#base + path, {
        method,
        headers: { ...this.#headers, "content-type": "application/json" },
        ...(body && { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(timeoutMs),
      }).catch((error: unknown) => {
        throw new AccountProblem(`Cloudflare's API at ${this.#base} does not answer (${reasonOf(error)})`);
      });
      const { ok, status, headers } = response;
      const envelope = (await response.json().catch(() => ({}))) as Envelope<T>;
      // Some deletions answer without a body.
      if (ok && (envelope.success ?? method === "DELETE")) return envelope;
      // After a server error, a write may have happened.
      const mayRepeat = status === 429 || (status >= 500 && method === "GET");
      if (!mayRepeat || attempt === attempts)
        throw new ApiRefusal(`${method} ${path.split("?")[0]}`, status, envelope.errors);
      const seconds = Math.min(Number(headers.get("retry-after")) || attempt, LONGEST_WAIT_S);
      this.#onWait(seconds);
      await sleep(seconds * 1_000);
    }
  }
}

/** Null if the API refuses the call with one of these statuses. */
export async function unless<T>(statuses: readonly number[], answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ApiRefusal && statuses.includes(error.status)) return null;
    throw error;
  }
}

export const FORBIDDEN = [401, 403] as const;
export const ABSENT = [404] as const;
