/**
 * The few numbers that a tunnel object keeps across restarts. On your own machines they are files, because a failed write
 * to the object's storage would reset it, and a tunnel must work on a full disk.
 */
import type { TunnelEnv } from "./env.ts";

export interface Notes {
  /** Returns 0 for a missing note. */
  get(key: string): Promise<number>;
  /** 0 deletes the note. */
  set(key: string, value: number): void;
}

export function notesOf({ id, storage }: DurableObjectState, disk: TunnelEnv["DISK"]): Notes {
  if (!disk)
    return {
      get: async (key) => Number(storage.kv.get(key) ?? 0),
      set: (key, value) => void (value === 0 ? storage.kv.delete(key) : storage.kv.put(key, value)),
    };
  let last = Promise.resolve(0);
  const inTurn = (key: string, init?: RequestInit): Promise<number> => {
    last = last
      .then(() => disk.fetch(`http://disk/${id}.${key}`, init))
      .then(async (answer) => Number(await answer.text()) || 0)
      .catch(() => 0);
    return last;
  };
  return {
    get: (key) => inTurn(key),
    set: (key, value) => void inTurn(key, value === 0 ? { method: "DELETE" } : { method: "PUT", body: String(value) }),
  };
}
