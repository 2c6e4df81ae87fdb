import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { readSitesFile } from "./sites-file.ts";

const folder = mkdtempSync(join(tmpdir(), "mpreg-sites-file-"));
afterAll(() => rmSync(folder, { recursive: true }));

const HTML = "<h1>Zurück in 5 Minuten</h1>\n";

/** Returns the page as it is declared, or the errors. A page without content is a directory. */
async function declared(page: string, content: Uint8Array | null): Promise<unknown> {
  if (content === null) mkdirSync(join(folder, page));
  else writeFileSync(join(folder, page), content);
  const file = join(folder, "sites.yaml");
  writeFileSync(file, `sites: [{ hosts: [a.example], service: a, when_down: { page: ${page} } }]\nservices: [name: a]`);
  const read = await readSitesFile(file, {});
  return read.ok ? read.value.declaration.pages[page] : read.errors.map(({ message }) => message).join("\n");
}

test("a page is read beside the sites file, in the encodings that editors write", async () => {
  expect(await declared("plain.html", Buffer.from(HTML))).toBe(HTML);
  expect(await declared("windows.html", Buffer.from(`\uFEFF${HTML.replace("\n", "\r\n")}`, "utf16le"))).toBe(HTML);
});

test("a page that cannot be used is named with the reason", async () => {
  expect(await declared("old.html", Buffer.from(HTML, "latin1"))).toMatch(
    /old.html: .*not valid UTF-8: save it as UTF-8/,
  );
  expect(await declared("huge.html", Buffer.alloc(600_000, "a"))).toMatch(/600000 bytes, expected at most 262144/);
  expect(await declared("pages", null)).toMatch(/pages is not a regular file/);
});
