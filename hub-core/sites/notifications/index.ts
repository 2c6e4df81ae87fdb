export type { Announcement } from "./announce.ts";
export { type Audience, Notifications } from "./notifications.ts";
export type { NotificationAnswers, NotificationRequest } from "./requests.ts";
export { type PostOutcome, UNANSWERED } from "./responses.ts";
