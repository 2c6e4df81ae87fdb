/** The bounds of a tunnel. docs/reference/LIMITS.md states them for users. */

/** Tunnel objects for each cluster at one gateway. With two, the loss of one fails no new request. */
export const OBJECTS = 2;
/** The connections that an agent keeps to each object. */
export const CONNECTIONS_PER_OBJECT = 2;
/** An object accepts more than one agent's, because agents overlap while one replaces the other. */
export const MAX_CONNECTIONS = 16;
/** The longest pause between two dials of an agent. */
export const LONGEST_REDIAL_MS = 5_000;
/** Open requests and WebSockets of one object. */
export const MAX_STREAMS = 512;

/** The bytes of one stream that may be on their way or unread, in each direction. */
export const FIRST_WINDOW = 64 * 1_024;
export const MAX_WINDOW = 1_024 * 1_024;
/** The total by which the windows of one object or agent may exceed `FIRST_WINDOW`. */
export const SPARE_WINDOW = 16 * 1_024 * 1_024;

/** The largest WebSocket message that the Worker runtime accepts. */
export const MAX_PLATFORM_MESSAGE_BYTES = 32 * 1_024 * 1_024;
/** The largest message that a stream carries, for a WebSocket without a connection of its own. */
export const MAX_MESSAGE_BYTES = 4 * 1_024 * 1_024;
