import { expect, test } from "vitest";
import { FreeSpace } from "./free-space.ts";

/** The directory that a runtime serves: a file that does not fit is refused. */
class Disk {
  readonly files = new Map<string, number>();
  free = 1_000_000_000;
  asked = 0;

  async fetch(url: string, init: RequestInit): Promise<Response> {
    this.asked += 1;
    const name = new URL(url).pathname;
    const held = this.files.get(name);
    if (init.method === "HEAD")
      return new Response(null, held === undefined ? { status: 404 } : { headers: { "content-length": String(held) } });
    const { byteLength } = init.body as Uint8Array;
    if (byteLength > this.free + (held ?? 0)) return new Response("", { status: 500 });
    this.free += (held ?? 0) - byteLength;
    this.files.set(name, byteLength);
    return new Response(null, { status: 204 });
  }
}

function fixture(bytes = 1_000) {
  const disk = new Disk();
  disk.files.set("/reserve", 8_000_000);
  const state = { now: 0 };
  return { disk, state, room: new FreeSpace({ disk, databaseBytes: () => bytes, now: () => state.now }) };
}

test("with free space there is no shortage, and the disk is not probed for every write", async () => {
  const { disk, room } = fixture();
  for (let i = 0; i < 100; i++) expect(await room.shortage()).toBeNull();
  expect(disk.asked).toBeLessThan(5);
  expect(disk.files.get("/reserve")).toBe(8_000_000);
});

test("a full disk releases the reserve and stays full until the reserve is restored", async () => {
  const { disk, state, room } = fixture();
  disk.free = 0;
  expect(await room.shortage()).toContain("disk that holds this hub's data is full");
  expect([disk.files.get("/reserve"), disk.free]).toEqual([0, 8_000_000]);
  state.now += 1_000;
  expect(await room.shortage()).toContain("is full");
  disk.files.set("/reserve", 8_000_000);
  state.now += 1_000;
  expect(await room.shortage()).toBeNull();
});

test("a database near the platform's limit has no room, whatever the disk has", async () => {
  expect(await fixture(9_900_000_000).room.shortage()).toContain("10 GB");
});

test("a missing or unresponsive disk service does not block writes", async () => {
  const broken = { fetch: () => Promise.reject(new Error("gone")) };
  for (const disk of [broken, undefined])
    expect(await new FreeSpace({ disk, databaseBytes: () => 0, now: () => 0 }).shortage()).toBeNull();
});

test("a disk with ample space is probed every two seconds, which still detects a quota", async () => {
  const { disk, state, room } = fixture();
  disk.files.set("/ample", 0);
  await room.shortage();
  disk.asked = 0;
  for (; state.now < 2_000; state.now += 100) await room.shortage();
  expect(disk.asked).toBe(0);
  disk.files.delete("/probe");
  disk.free = 0;
  expect(await room.shortage()).toContain("is full");
});
