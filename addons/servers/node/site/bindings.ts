/** The bindings that the site Worker's code gets on Node. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { HeaderList } from "../../../../infra/base/http/header-list.ts";
import { originOf } from "../../../../infra/base/http/origin.ts";
import { writeWhole } from "../../../../infra/base/runtime/files.ts";
import { SITE_COPY_DIRECTORY } from "../../../../infra/base/runtime/workerd-config.ts";
import type { TextFetch } from "../../../../lib/http/text-fetch.ts";
import type { MeshSettings } from "../../mesh/mesh-client.ts";

/** The same files as workerd keeps for a KV namespace, so that an update or a rollback starts from the stored copy. */
export const SITE_COPY = {
  get: (key: string): Promise<ArrayBuffer | null> =>
    readFile(join(SITE_COPY_DIRECTORY, key)).then(
      (bytes) => new Uint8Array(bytes).buffer,
      (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? null : Promise.reject(error)),
    ),
  put: (key: string, value: ArrayBuffer): Promise<void> =>
    writeWhole(join(SITE_COPY_DIRECTORY, key), new Uint8Array(value)),
};

export const MESH = JSON.parse(process.env.MPREG_MESH ?? "null") as MeshSettings | null;
/** The next tenant of a removed server's address could get a public certificate for it. */
const TRUST = MESH && { ca: MESH.authorities.join("\n"), isCaOnly: true };

/** Node's `fetch` would load a second HTTP stack into each process, and refuses ports such as 6000 and 10080. */
export const FETCH_REGION: TextFetch = async (url, { method, headers, body, signal }) => {
  const { origin, host, pathname, search } = new URL(url);
  const exchange = originOf({ url: origin, ...TRUST }).send({
    method,
    path: pathname + search,
    headers: new HeaderList(Object.entries({ host, ...headers }).flat()),
    body: Buffer.from(body),
  });
  signal.addEventListener("abort", () => exchange.cancel());
  const answer = await exchange.answer.catch((error: unknown) => Promise.reject(signal.reason ?? error));
  return { status: answer.status, text: () => answer.body.collect().then(String) };
};
