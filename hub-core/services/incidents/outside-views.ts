/** The results of checks from outside, as hubs share them in their alarms. */

import { bool, type Decoded, list, nullable, oneOf, struct, text, uint } from "../../base/wire/codec.ts";
import { MAX_ADDRESSES, OUTSIDE_STATES } from "../declaration/observed.ts";

export const ADDRESS_BYTES = 64;

const outsideAddress = struct({
  /** Empty if the name has no address, or if the runtime hides it. */
  address: text(ADDRESS_BYTES),
  state: oneOf(OUTSIDE_STATES),
  detail: text(ADDRESS_BYTES),
  since: uint,
  hasServed: bool,
  /** Set if the certificate expires soon. */
  expiresAt: nullable(uint),
});
export type OutsideAddress = Decoded<typeof outsideAddress>;

/** One hub's checks of one URL. `hasServed` stays true once any address has served the site. */
export const outsideView = struct({ url: text(300), hasServed: bool, addresses: list(outsideAddress, MAX_ADDRESSES) });
export type OutsideView = Decoded<typeof outsideView>;
