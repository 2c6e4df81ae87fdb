/** The client imports the protocol from here, because it depends only on the edge. */
export * from "../../hub-core/common/session-protocol.ts";
