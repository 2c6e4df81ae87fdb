/** The record with which a hub tells the others when it did not run. */
import { bool, uint } from "../../base/wire/codec.ts";
import { type RecordOf, recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

export const absenceRecord = recordKind({
  ...USUAL_RULES,
  name: "absence",
  tag: 44,
  since: 17,
  key: "absence",
  lifetime: "withdrawable",
  recovery: "withdraw",
  isVoidIfLost: true,
  priority: "normal",
  fields: {
    /** The last time at which the hub is known to have run. It is 0 if that is unknown, as on a new disk. */
    from: uint,
    until: uint,
    isPlanned: bool,
    /** True once the absence was announced, or has turned out to need no message. */
    isSettled: bool,
  },
});
export type Absence = RecordOf<typeof absenceRecord>;
