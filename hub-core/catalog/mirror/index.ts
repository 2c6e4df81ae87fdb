/** Public API of the mirror. Other modules import only this file. */

export { Follower } from "./follower.ts";
export { HeldClusters } from "./held-clusters.ts";
export { decodeItems, encodeItems, ITEM_VARIANTS, type Item } from "./items.ts";
export { Majority } from "./minority.ts";
export { Mirror } from "./mirror.ts";
export {
  type Delta,
  MAX_LEAD,
  type MirrorAnswer,
  type MirrorPosition,
  type MirrorRequest,
  MirrorSource,
  needsParts,
} from "./mirror-source.ts";
export { MirrorWaits } from "./mirror-waits.ts";
export { Pacer } from "./pacer.ts";
export { CELL_BYTES, MAX_CELLS } from "./sketch.ts";
export { MAX_SLICE_NAMES, SliceCopy } from "./slice-copy.ts";
export { SliceSource } from "./slice-source.ts";
export {
  completeSlice,
  type Holding,
  holdingOf,
  keepLastResorts,
  type SliceUpdate,
} from "./slice-updates.ts";
export { toStoredMirror, toStoredSlice, toUnitedMirror } from "./stored-form.ts";
