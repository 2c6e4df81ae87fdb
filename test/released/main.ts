/** `npm run record-release`: adds today's interfaces to the lists of what is published. */
import { KINDS, record } from "./lists.ts";

for (const kind of KINDS) await record(kind);
