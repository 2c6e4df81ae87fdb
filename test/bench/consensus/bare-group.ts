/** Runs each member of a group of bare objects in its own process. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Runtime } from "../edge/runtime.ts";

export interface BareGroup {
  readonly leader: string;
  cpuMs(): number;
  stop(): Promise<void>;
}

export async function startBareGroup(members: number): Promise<BareGroup> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-bare-"));
  const entry = join(import.meta.dirname, "bare-object.ts");
  const start = (name: string, urls: readonly string[]): Promise<Runtime> =>
    Runtime.start({ name, directory, entry, vars: () => ({ FOLLOWERS: JSON.stringify(urls) }) });
  const followers = await Promise.all(Array.from({ length: members - 1 }, (_, at) => start(`follower-${at}`, [])));
  const urls = followers.map(({ url }) => url);
  const leader = await start("leader", urls);
  const all = [leader, ...followers];
  return {
    leader: leader.url,
    cpuMs: () => all.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    stop: async () => {
      await Promise.all(all.map((runtime) => runtime.stop()));
      await rm(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}
