import { clusters } from "./clusters.ts";
import { eventualKeys } from "./eventual-keys.ts";
import type { SectionName } from "./schemas.ts";
import type { Section } from "./sections.ts";

export const SECTIONS: Readonly<Record<SectionName, Section<unknown>>> = { clusters, eventual_keys: eventualKeys };
