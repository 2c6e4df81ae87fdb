/** A copy of the strong keys under a prefix, which a watch keeps up to date. */
import { linkAbort } from "./abort-link.ts";
import { notify, reportStoppedTasks, Task, warn } from "./background.ts";
import { type Closable, closable } from "./closable.ts";
import { needsProcess } from "./errors.ts";
import type { Methods } from "./methods.ts";
import { type Entry, type ScopeOptions, scopeOf } from "./state.ts";

export type KeyChange<T = unknown> = { readonly revision: number } & (
  | ({ readonly type: "put" } & Entry<T>)
  | { readonly type: "delete"; readonly key: string; readonly value?: undefined }
);

export interface LiveView<T = unknown> extends Closable, Iterable<Entry<T>> {
  /** Takes the whole name of the key, and returns what `state.get` would. */
  get<Value = T>(key: string): Entry<Value> | undefined;
  /** False while the view may lack changes. It then keeps its last values. */
  readonly isCurrent: boolean;
  /** Yields each change from this call on, until the view is closed. Throws if an edge has ended the watch for good. */
  changes(): AsyncIterableIterator<KeyChange<T>>;
}

export interface FollowOptions extends ScopeOptions {
  /** Called when `isCurrent` changes. */
  readonly onCurrent?: (isCurrent: boolean) => void;
  /** Called when the view had fallen behind the hubs' history, so that `changes()` got only the net differences. */
  readonly onSkipped?: () => void;
}

/** More than the differences between two full groups. */
const MAX_UNREAD = 65_536;

export function follow<T>(watch: Methods["watch"], prefix: string, options: FollowOptions = {}): Promise<LiveView<T>> {
  const entries = new Map<string, Entry<T>>();
  const readers = new Set<ReadableStreamDefaultController<KeyChange<T>>>();
  const arrived: KeyChange<T>[] = [];
  const stop = new AbortController();
  const unlink = options.signal && linkAbort(options.signal, stop);
  let isCurrent = false;
  let failure: unknown;
  let task: Task<void>;
  let hasWarned = false;

  const apply = (): void => {
    for (const change of arrived.splice(0)) {
      if (change.type === "put") entries.set(change.key, change);
      else entries.delete(change.key);
      for (const reader of readers) {
        reader.enqueue(change);
        if ((reader.desiredSize ?? 0) > 0) continue;
        reader.error(new RangeError(`${MAX_UNREAD} changes under ${prefix} were not read: read them faster`));
        readers.delete(reader);
      }
    }
  };
  const warnOfEnd = (reason: unknown): void => {
    hasWarned = true;
    warn(`the view of ${prefix} keeps its last values`, reason);
  };
  const checkTask = (): void => {
    reportStoppedTasks();
    if (task.hasStopped && !hasWarned) warnOfEnd(needsProcess("state.follow"));
  };
  const current = (): typeof entries => {
    checkTask();
    return entries;
  };
  const endReaders = (): void => {
    for (const reader of readers) failure === undefined ? reader.close() : reader.error(failure);
    readers.clear();
  };
  const changes = (): AsyncIterableIterator<KeyChange<T>> => {
    let own: ReadableStreamDefaultController<KeyChange<T>>;
    const start = (controller: typeof own): void => {
      own = controller;
      readers.add(own);
    };
    const cancel = (): void => void readers.delete(own);
    const stream = new ReadableStream<KeyChange<T>>({ start, cancel }, { highWaterMark: MAX_UNREAD });
    if (stop.signal.aborted) endReaders();
    return iterate(stream.getReader(), task);
  };

  return new Promise((resolve, reject) => {
    let hasSnapshot = false;
    const view: LiveView<T> = {
      get: (key) => current().get(key) as never,
      get isCurrent() {
        checkTask();
        return isCurrent && !task.hasStopped;
      },
      changes,
      [Symbol.iterator]: () => current().values(),
      ...closable(async () => {
        stop.abort();
        await task.result();
      }),
    };
    const onCurrent = (is: boolean): void => {
      apply();
      isCurrent = is;
      resolve(view);
      notify(options.onCurrent, is);
    };
    const interrupted = (): void => void (hasSnapshot && resolve(view));
    const run = async (): Promise<void> => {
      const watched = { prefix, scope: scopeOf(options) ?? "global", signal: stop.signal, onCurrent, interrupted };
      for await (const change of watch({ ...watched, kinds: ["state"], snapshot: true })) {
        if (change.kind === "complete") {
          apply();
          if (hasSnapshot) notify(options.onSkipped, undefined);
          hasSnapshot = true;
        }
        // All changes of a revision arrive before a timer can fire, so nobody sees half of a transaction.
        else if (arrived.push(change as unknown as KeyChange<T>) === 1) setTimeout(apply, 0);
      }
    };
    const end = (error: unknown): void => {
      failure = error;
      if (error !== undefined && hasSnapshot && readers.size === 0) warnOfEnd(error);
      reject(error ?? stop.signal.reason);
      stop.abort();
      unlink?.();
      endReaders();
    };
    task = new Task(run().then(end, end));
  });
}

/** Safari cannot iterate over streams. */
function iterate<T>(reader: ReadableStreamDefaultReader<T>, task: Task<void>): AsyncIterableIterator<T> {
  return {
    async next() {
      const result = await task.unlessStopped(reader.read());
      if (result === null) throw needsProcess("state.follow");
      return result as IteratorResult<T>;
    },
    return: () => reader.cancel().then(() => ({ done: true, value: undefined })),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
