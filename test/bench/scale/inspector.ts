/** Reads the live memory of an isolate from workerd's inspector. */
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { WebSocket } from "ws";

interface Said {
  readonly id?: number;
  readonly result: { readonly usedSize: number; readonly backingStorageSize: number };
  readonly params?: { readonly chunk?: string };
}

const WAKE_EVERY_MS = 100;

/**
 * Returns the bytes of the heap and of all buffers, which Cloudflare counts too. `wake` must send the isolate a request,
 * because only then does it collect garbage. `file` gets a snapshot for DevTools.
 */
export async function liveBytesAt(url: string, wake: () => Promise<unknown>, file?: string): Promise<number> {
  const socket = new WebSocket(url);
  await once(socket, "open");
  const snapshot = file === undefined ? null : createWriteStream(file);
  socket.on("message", (data) => {
    const { id, result, params } = JSON.parse(String(data)) as Said;
    if (id !== undefined) socket.emit("result", result);
    else if (params?.chunk) snapshot?.write(params.chunk);
  });
  let id = 0;
  const call = async (method: string): Promise<Said["result"]> => {
    socket.send(JSON.stringify({ id: ++id, method }));
    return (await once(socket, "result"))[0];
  };
  // The second collection frees what weak maps held during the first.
  for (let round = 0; round < 2; round++) {
    const collected = call("HeapProfiler.collectGarbage");
    while (!(await Promise.race([collected, sleep(WAKE_EVERY_MS)]))) await wake();
  }
  const { usedSize, backingStorageSize } = await call("Runtime.getHeapUsage");
  if (snapshot) await call("HeapProfiler.takeHeapSnapshot");
  snapshot?.end();
  socket.close();
  return usedSize + backingStorageSize;
}
