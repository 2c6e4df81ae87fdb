/**
 * Page sizes for messages that list ids. The receiver's frame limit may be lower than ours, so a page of the longest
 * ids must fit into the smallest configurable limit.
 */
import { LEAST_MESSAGE_BYTES } from "../../base/config/hub-config.ts";
import { ID_BYTES } from "../../base/wire/catalog.ts";

/** Allowance for the frame header, two ids and a few numbers. */
const OVERHEAD_BYTES = 512;
/** Size of the length prefix of a string of up to 16 KiB. */
const PREFIX_BYTES = 2;
/** Encoded size of the largest varint (2⁵³). */
const NUMBER_BYTES = 8;
const ID_AND_NUMBER = PREFIX_BYTES + ID_BYTES + NUMBER_BYTES;
const MESSAGE_ID_BYTES = 64;

const fitting = (bytes: number): number => Math.floor((LEAST_MESSAGE_BYTES - OVERHEAD_BYTES) / bytes);

/**
 * Maximum rumor ids per message. The extra byte is the length of the per-origin list of sequence numbers in an
 * announcement.
 */
export const IDS_PER_MESSAGE = fitting(ID_AND_NUMBER + 1);
/** Maximum receipts per message. A receipt contains one message id, two hub ids and three numbers. */
export const RECEIPTS_PER_MESSAGE = fitting(PREFIX_BYTES + MESSAGE_ID_BYTES + 2 * ID_AND_NUMBER + NUMBER_BYTES);

export function* pages<T>(items: readonly T[], size: number = IDS_PER_MESSAGE): IterableIterator<readonly T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
