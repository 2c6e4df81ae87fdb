/** A copy of all objects of one kind, kept current with list and watch. It keeps its content while the API server is unreachable. */

import { setTimeout as sleep } from "node:timers/promises";
import { type Backoff, delayOf, withJitter } from "../../hub-core/base/time/backoff.ts";
import type { AgentContext } from "../../infra/agent/part.ts";
import { ApiError, type ApiServer, type Status } from "./api-server.ts";
import { type KubernetesObject, keyOf } from "./objects.ts";

const PAGE_SIZE = 500;
/** Duration of one watch request. It must be shorter than the idle timeout of `ApiServer`. */
const WATCH_SECONDS = 60;
const PAUSE: Backoff = { firstMs: 250, longestMs: 8_000 };
/** How often to look whether an optional API has been installed. */
const ABSENT_PAUSE_MS = 30_000;

export interface InformerOptions extends Pick<AgentContext, "log" | "stop"> {
  readonly api: Pick<ApiServer, "get" | "stream">;
  readonly path: string;
  /** The kind counts as empty if it is not installed, or if the agent has never been allowed to list it. */
  readonly isOptional?: boolean;
  readonly onChange: () => void;
}

interface Page<T> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly T[];
}

type WatchEvent<T> =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK"; readonly object: T }
  | { readonly type: "ERROR"; readonly object: Status };

export class Informer<T extends KubernetesObject> {
  /** The current objects, keyed by namespace and name (`keyOf`). */
  objects = new Map<string, T>();
  /** False until the first list is complete. */
  isSynced = false;
  readonly #options: InformerOptions;
  /** Where the next watch continues. Null: list first. */
  #version: string | null = null;
  #failures = 0;

  constructor(options: InformerOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { stop } = this.#options;
    while (!stop.aborted) {
      const pauseMs = await this.#follow().then(
        () => PAUSE.firstMs,
        (error: Error) => (stop.aborted ? 0 : this.#recover(error)),
      );
      await sleep(withJitter(pauseMs, Math.random()), null, { signal: stop }).catch(() => null);
    }
  }

  async #follow(): Promise<void> {
    const { api, path, onChange } = this.#options;
    this.#version ??= await this.#list();
    const query = `watch=1&allowWatchBookmarks=true&timeoutSeconds=${WATCH_SECONDS}&resourceVersion=${encodeURIComponent(this.#version)}`;
    for await (const { type, object } of api.stream<WatchEvent<T>>(`${path}?${query}`)) {
      if (type === "ERROR") throw new ApiError(object);
      this.#failures = 0;
      this.#version = object.metadata.resourceVersion;
      if (type === "BOOKMARK") continue;
      if (type === "DELETED") this.objects.delete(keyOf(object.metadata));
      else this.objects.set(keyOf(object.metadata), trimmed(object));
      onChange();
    }
  }

  /** Replaces the copy only after the last page, because a missing object counts as deleted. Returns the list's version. */
  async #list(): Promise<string> {
    const { api, path } = this.#options;
    const objects = new Map<string, T>();
    let page: Page<T> | undefined;
    do {
      page = await api.get<Page<T>>(
        `${path}?limit=${PAGE_SIZE}&continue=${encodeURIComponent(page?.metadata.continue ?? "")}`,
      );
      for (const object of page.items) objects.set(keyOf(object.metadata), trimmed(object));
    } while (page.metadata.continue);
    this.#replace(objects);
    return page.metadata.resourceVersion;
  }

  #replace(objects: Map<string, T>): void {
    this.objects = objects;
    this.isSynced = true;
    this.#options.onChange();
  }

  /** Returns the pause before the next attempt. */
  #recover(error: Error): number {
    const { path, isOptional, log } = this.#options;
    const resource = path.slice(path.lastIndexOf("/") + 1);
    const status = error instanceof ApiError ? error.status : null;
    // After an error response, list everything again, because our resource version may no longer be valid. After a
    // broken connection or a 429, the watch can resume.
    if (status !== null && status !== 429) this.#version = null;
    if (isOptional && (status === 404 || (status === 403 && this.objects.size === 0))) {
      if (status === 403 && !this.isSynced)
        log("kubernetes_ignored", `${resource} are ignored: ${error.message}`, { resource });
      this.#replace(new Map());
      return ABSENT_PAUSE_MS;
    }
    if (status === 410)
      log("kubernetes_expired", `the watch of ${resource} has expired: listing them again`, { resource });
    else log("kubernetes_interrupted", `cannot watch ${resource} (${error.message}): trying again`, { resource });
    return delayOf(PAUSE, this.#failures++);
  }
}

/** `managedFields` is often larger than the rest of the object. */
function trimmed<T extends KubernetesObject>(object: T): T {
  return { ...object, metadata: { ...object.metadata, managedFields: undefined } };
}
