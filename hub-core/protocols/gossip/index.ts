export { Gossip } from "./gossip.ts";
export type { GossipAnswers, GossipRequest } from "./requests.ts";
export { TEST_MESSAGE_TTL_MS, TestMessages } from "./test-messages.ts";
