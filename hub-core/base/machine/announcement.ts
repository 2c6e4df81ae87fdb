/** An event that people should hear of. Any number of hubs may announce it, also repeatedly. */
export interface Announcement {
  /** The same on every hub. Each phase of an id is sent once. */
  readonly id: string;
  /** Null stands for every namespace that has receivers. */
  readonly namespace: string | null;
  /** A notice needs no end. With the id of an open event, it adds to that event. */
  readonly phase: "opened" | "worsened" | "ended" | "notice" | "test";
  /** Distinguishes repetitions of a phase, for example when an event becomes critical again. */
  readonly round?: number;
  /** Stays the same when the same thing fails again, such as `cluster/web-london`. */
  readonly subject: string;
  /** Critical means that clients get errors. */
  readonly severity: "warning" | "critical";
  /** One sentence about the failure or the recovery. */
  readonly summary: string;
  /** One sentence about the effect on clients. */
  readonly impact: string;
  /** The page to link to. The sender adds its own address, because the announcing hub may be dead by then. */
  readonly path: string;
}
