import { expect, test } from "vitest";
import { notesOf } from "./notes.ts";

test("notes in files outlive their object, and a full disk loses only the new value", async () => {
  const files = new Map<string, string>();
  let isFull = false;
  const fetch = async (url: string, { method, body }: RequestInit = {}) => {
    if (method === "PUT" && isFull) throw new Error("No space left on device");
    if (method === "PUT") files.set(url, String(body));
    if (method === "DELETE") files.delete(url);
    return new Response(files.get(url) ?? "Not Found");
  };
  const open = (id: string) => notesOf({ id } as never, { fetch } as never);
  const notes = open("a");
  notes.set("key", 7);
  expect([await notes.get("key"), await open("a").get("key"), await open("b").get("key")]).toEqual([7, 7, 0]);
  isFull = true;
  notes.set("key", 8);
  expect(await notes.get("key")).toBe(7);
  notes.set("key", 0);
  expect(await notes.get("key")).toBe(0);
});

test("on Cloudflare, notes outlive their object in its storage, and 0 leaves no row", async () => {
  const rows = new Map<string, number>();
  const kv = { get: rows.get.bind(rows), put: rows.set.bind(rows), delete: rows.delete.bind(rows) };
  const open = () => notesOf({ storage: { kv } } as never, undefined);
  open().set("key", 7);
  expect([await open().get("key"), await open().get("other")]).toEqual([7, 0]);
  open().set("key", 0);
  expect([await open().get("key"), rows.size]).toEqual([0, 0]);
});
