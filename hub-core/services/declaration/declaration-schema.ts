/** Validates a declaration that arrives at the API. */
import type { z } from "zod";
import { MAX_ERRORS } from "../../base/config/config-error.ts";
import { mapping } from "../../base/config/keys/key.ts";
import type { Contradiction } from "../../base/config/read-file.ts";
import { declarationContradictions } from "./contradictions.ts";
import { type Declaration, LIMITS } from "./declaration.ts";
import { TOP_LEVEL } from "./keys.ts";
import { undeliverable } from "./receivers.ts";

/** Accepts everything that an earlier release has stored, so that its backups can be restored. */
export const storedDeclarationSchema = mapping(TOP_LEVEL).superRefine((declaration, context) =>
  report([...declarationContradictions(declaration), ...pageContradictions(declaration)], context),
);

export const declarationSchema = storedDeclarationSchema.superRefine((declaration, context) =>
  report(undeliverable(declaration), context),
);

function report(found: readonly Contradiction[], context: z.RefinementCtx): void {
  for (const { path, message } of found.slice(0, MAX_ERRORS))
    context.addIssue({ code: "custom", path: [...path], message });
}

/** Each error points to the first site that uses the page. */
export function pageContradictions({ sites, pages }: Pick<Declaration, "sites" | "pages">): Contradiction[] {
  const names = sites.map(({ when_down }) => when_down?.page);
  let allBytes = 0;
  return [...new Set([...names, ...Object.keys(pages)])].flatMap((name) => {
    if (name === undefined) return [];
    const path = names.includes(name) ? ["sites", names.indexOf(name), "when_down", "page"] : ["pages", name];
    const wrong = (fault: string, expected: string): Contradiction[] => [
      { path, expected, message: `the page ${name} ${fault}, expected ${expected}` },
    ];
    if (!names.includes(name)) return wrong("is not used", "a site whose when_down names it");
    const html = Object.hasOwn(pages, name) ? pages[name] : undefined;
    if (!html?.trim()) return wrong(html === undefined ? "is missing in pages" : "is empty", "HTML");
    const bytes = new TextEncoder().encode(html).length;
    if (bytes > LIMITS.pageBytes) return wrong(`has ${bytes} bytes`, `at most ${LIMITS.pageBytes}`);
    allBytes += bytes;
    const isFirstTooMany = allBytes > LIMITS.allPagesBytes && allBytes - bytes <= LIMITS.allPagesBytes;
    return isFirstTooMany ? wrong(`brings all pages to ${allBytes} bytes`, `at most ${LIMITS.allPagesBytes}`) : [];
  });
}
