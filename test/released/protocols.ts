import { RELEASED_VERSION } from "../../hub-core/base/wire/versions.ts";

/** The newest protocol version of each release. No hub in production speaks any other. */
export const RELEASED_PROTOCOLS: readonly number[] = [...new Set([4, 6, 10, 11, 12, 15, RELEASED_VERSION])];
