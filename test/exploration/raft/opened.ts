/**
 * Rewrites the Raft source at load time, to make private fields readable and to keep the model small. A state's key
 * then covers every field, including future ones. It must run before hub-core is imported.
 */
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { infect, type Planted } from "../../simulation/mutants/mutant.ts";
import { EPOCH_MS } from "./canonical.ts";

const ROOT = join(import.meta.dirname, "../../..");
const urlOf = (path: string): string => pathToFileURL(join(ROOT, path)).href;
const RAFT = urlOf("hub-core/protocols/consensus/raft/");

/** Limits the entries per append, so that the short logs of a model also need several appends. */
function entriesPerAppend(limit: number): Planted {
  return {
    name: "entries per append",
    file: "hub-core/base/wire/consensus-messages.ts",
    find: "export const MAX_ENTRIES = 256;",
    replace: `export const MAX_ENTRIES = ${limit};`,
  };
}

/** Keeps the commit broadcast earlier than the next heartbeat, as it is in production. */
const COMMIT_BROADCAST_SOONER: Planted = {
  name: "commit broadcast sooner",
  file: "hub-core/protocols/consensus/raft/leadership.ts",
  find: "const FLUSH_MS = 10;",
  replace: `const FLUSH_MS = ${EPOCH_MS / 4};`,
};

/** Shortens a new leader's first quorum check. A longer wait adds many states but no behaviour. */
const QUORUM_CHECK_SOONER: Planted = {
  name: "quorum check sooner",
  file: "hub-core/protocols/consensus/raft/leadership.ts",
  find: "const FIRST_QUORUM_CHECK_TIMEOUTS = 3;",
  replace: "const FIRST_QUORUM_CHECK_TIMEOUTS = 1;",
};

/** Holding entries back only delays them, as the model's links do anyway. Its bookkeeping would add many states. */
const NOTHING_HELD_BACK: Planted = {
  name: "nothing held back",
  file: "hub-core/protocols/consensus/raft/leadership.ts",
  find: "this.#appended(ctx, holdsBack);",
  replace: "this.#appended(ctx, false);",
};

export function openRaft(inOneAppend: number, bug: Planted | null): void {
  const changes = [
    entriesPerAppend(inOneAppend),
    COMMIT_BROADCAST_SOONER,
    QUORUM_CHECK_SOONER,
    NOTHING_HELD_BACK,
    ...(bug ? [bug] : []),
  ];
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      const here = changes.filter(({ file }) => urlOf(file) === url);
      if (here.length === 0 && !url.startsWith(RAFT)) return loaded;
      if (!loaded.source) throw new Error(`${url} has no source`);
      let source = typeof loaded.source === "string" ? loaded.source : new TextDecoder().decode(loaded.source);
      for (const change of here) source = infect(change, source);
      return { ...loaded, source: url.startsWith(RAFT) ? withoutPrivacy(source) : source };
    },
  });
}

/** `#field` becomes `_field`, a name that nothing in these files has. */
function withoutPrivacy(source: string): string {
  return source.replaceAll(/#(?=[a-z])/g, "_");
}
