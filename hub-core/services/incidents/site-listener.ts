/** Incidents get the faults of public addresses and the pauses of DNS from a listener, so they do not import sites. */
import type { OutsideView } from "./outside-views.ts";
import type { Scene, SiteFindings } from "./scene.ts";

export interface SiteListener {
  /** Returns the results of checks from outside that this hub publishes in its alarms. */
  views(scene: Scene): readonly OutsideView[];
  /** Only the recorder asks, after it has published its own alarms. */
  findings(): SiteFindings;
}

export const NO_FINDINGS: SiteFindings = {
  faults: [],
  onOwnServers: false,
  outcomeOf: () => "removed",
  isPaused: () => false,
};

export const NO_SITES: SiteListener = { views: () => [], findings: () => NO_FINDINGS };
