import { NEWEST_VERSION, RELEASED_VERSION } from "../../hub-core/base/wire/versions.ts";

/** The newest protocol version of each release. No hub in production speaks any other. */
export const RELEASED_PROTOCOLS: readonly number[] = [...new Set([4, 6, 10, 11, 12, 15, 16, 17, RELEASED_VERSION])];

/** The version of an old hub in tests of mixed versions. The previous release may have the same version as this build. */
export const OLDER_PROTOCOL: number = Math.max(...RELEASED_PROTOCOLS.filter((version) => version < NEWEST_VERSION));
