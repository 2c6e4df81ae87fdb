/** `npm run record-release`: adds today's interfaces to the lists of what later versions must keep. */
import { KINDS, record } from "./lists.ts";

for (const kind of KINDS) await record(kind);
