/** Eventual keys as a section of a backup. */
import { answered } from "../../../../../hub-core/base/problem.ts";
import type { EventualContent } from "../../../../../hub-core/protocols/state/index.ts";
import { ask, GLOBAL_HERE } from "../../../hub-client/index.ts";
import { writeAll } from "./retries.ts";
import { askComplete, CONFLICT, type Section } from "./sections.ts";

const isSame = (a: EventualContent, b: EventualContent): boolean =>
  JSON.stringify(a.content) === JSON.stringify(b.content);

export const eventualKeys: Section<EventualContent> = {
  noun: "eventual keys",
  idOf: ({ key }) => key,
  async list(c, cursor, completeTo) {
    const page = await askComplete(c, { kind: "state-eventual-export", cursor, completeTo });
    return page.ok ? answered({ entries: [...page.value.keys], next_cursor: page.value.next_cursor }) : page;
  },
  isSaved: () => true,
  current: (saved) => saved,
  outcome(saved, present, replace) {
    if (replace) return saved;
    return saved === undefined || isSame(saved, present) ? present : CONFLICT;
  },
  isSame,
  // Neither write needs an idempotency key. A repeated restore counts once (STATE-40).
  write: (c, entries) =>
    writeAll(
      entries.map(({ key, content }) => ({
        send: () => ask(c, { kind: "state-eventual-restore", key, content }),
        characters: JSON.stringify(content).length,
      })),
    ),
  remove: (c, key) => ({
    send: () => ask(c, { kind: "state-eventual-delete", key }, { to: GLOBAL_HERE }),
    asGood: "key_unknown",
  }),
};
