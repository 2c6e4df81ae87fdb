/** The schemas of the sections that federation files and node files share. */
import type { z } from "zod";
import { sectionSchemas } from "./declare-setting.ts";
import { SECTION_KEYS } from "./sections.ts";

export const sections = sectionSchemas(SECTION_KEYS.map(withDescription));

/** The sections as a file has them. */
export type Sections = z.infer<z.ZodObject<typeof sections, z.core.$strict>>;

function withDescription<Key extends (typeof SECTION_KEYS)[number]>(key: Key): Key {
  return { ...key, schema: key.schema.describe(key.meaning) };
}
