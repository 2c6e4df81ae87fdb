/** Uses each of the client's methods once. It is bundled for several runtimes. */
import { type ConnectOptions, connect } from "../../client/index.ts";

export async function tour(options: ConnectOptions, id: string): Promise<object> {
  const mpreg = connect(options);
  const key = `${id}/count`;
  const stop = new AbortController();
  await using _cluster = await mpreg.register({
    cluster_id: id,
    endpoints: [{ url: "tcp://127.0.0.1:9" }],
    services: [{ name: id }],
  });
  await mpreg.state.update<number>(key, (n = 0) => n + 1);
  await using view = await mpreg.state.follow(key);
  const changes = view.changes();
  // These are more waiters than a browser has connections.
  const turns = Array.from({ length: 8 }, () =>
    mpreg.lock(`${id}/lock`, async ({ fence }) =>
      mpreg.state.put(key, Number((await mpreg.state.get(key))?.value) + 1, { fence }),
    ),
  );
  await Promise.all(turns);
  const seen: unknown[] = [];
  for await (const { value } of changes) if (seen.push(value) === turns.length) break;
  let leader: string | undefined;
  const look = async (): Promise<void> => {
    leader = (await mpreg.leader(`${id}/leader`))?.id;
    stop.abort();
  };
  await mpreg.lead(`${id}/leader`, look, { id: "me", signal: stop.signal });
  await mpreg.state.delete(key);
  const left: string[] = [];
  for await (const entry of mpreg.state.list(`${id}/`)) left.push(entry.key);
  return { seen, leader, left, isCurrent: view.isCurrent };
}
