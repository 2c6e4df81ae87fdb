export type { Mail, Post } from "./formats.ts";
export type { Audience } from "./notifications.ts";
export { type PostOutcome, UNANSWERED } from "./responses.ts";
