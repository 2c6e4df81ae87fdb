import * as fc from "fast-check";
import { expect, test } from "vitest";
import { typedValue } from "./typed-value.ts";

const TOKEN = "eyJhbGciOiJFZERTQSJ9.e30.c2ln-_";

test("what a clipboard, an editor or a shell put round a value is removed", () => {
  for (const kind of ["token", "secret", "url", "identifier", "name"] as const)
    for (const typed of [
      TOKEN,
      ` ${TOKEN}\r\n`,
      `\uFEFF${TOKEN}\u200B`,
      `\u00A0${TOKEN}\u00A0\n\n`,
      `"${TOKEN}"`,
      `'${TOKEN}'\n`,
      `“${TOKEN}”`,
      `„${TOKEN}“`,
      `‘${TOKEN}’`,
      `«\u202F${TOKEN}\u202F»`,
      `“${TOKEN}"`,
      `"'${TOKEN}'"`,
      `\`${TOKEN}\``,
    ])
      expect(typedValue(typed, kind), `${kind} ${JSON.stringify(typed)}`).toEqual({ ok: true, value: TOKEN });
});

test("a Bearer prefix is stripped from a token", () => {
  for (const typed of [
    `Bearer ${TOKEN}`,
    `bearer  "${TOKEN}"`,
    `"Authorization: Bearer ${TOKEN}"\n`,
    ` Bearer\t${TOKEN} `,
  ])
    expect(typedValue(typed, "token"), typed).toEqual({ ok: true, value: TOKEN });
  expect(typedValue("Bearer", "token")).toEqual({ ok: true, value: "Bearer" });
});

test("characters that are part of a value are kept", () => {
  for (const [kind, value] of [
    ["secret", "correct horse 'battery' $taple"],
    ["secret", "c2VjcmV0IGluIHR3\nbyBsaW5lcw=="],
    ["secret", '5" pipe'],
    ["secret", "it’s Zoë’s"],
    ["url", "https://münchen.example/a%20b?x=(1)&y='2'#z"],
    ["url", "http://[::1]:8080"],
    ["identifier", "eu-west/db_1@2:a"],
    ["name", "O'Reilly & Söhne"],
    ["header", '"etag-1"'],
    ["header", "a\tb, \xE9"],
  ] as const)
    expect(typedValue(value, kind), value).toEqual({ ok: true, value });
  expect(typedValue("two\r\nlines\r\n", "secret")).toEqual({ ok: true, value: "two\nlines" });
  expect(typedValue("<https://a.example>", "url")).toEqual({ ok: true, value: "https://a.example" });
});

test("an invalid character is reported by name and position", () => {
  for (const [kind, typed, name] of [
    ["token", "eyJhbGci”", "a right double quotation mark (U+201D) at character 9"],
    ["token", " “eyJ.e3\u200B0.c2ln”", "a zero-width space (U+200B) at character 9"],
    ["token", "Bearer eyJ ab", "a space (U+0020) at character 11"],
    ["token", "eyJ…", "an ellipsis (U+2026) at character 4"],
    ["secret", "ab\u00A0cd", "a non-breaking space (U+00A0) at character 3"],
    ["secret", "abcd”", "a right double quotation mark (U+201D) at character 5"],
    ["url", "https://us–east.example", "an en dash (U+2013) at character 11"],
    ["url", "https://a.example b", "a space (U+0020) at character 18"],
    ["identifier", "🚀 a", "a space (U+0020) at character 2"],
    ["identifier", "S\uFFFDo", "a replacement character, which stands for one that was lost (U+FFFD) at character 2"],
    ["name", "a\nb", "a line break (U+000A) at character 2"],
    ["header", "東", "the character 東 (U+6771) at character 1"],
    ["header", "a\u0001b", "the invisible character U+0001 at character 2"],
  ] as const)
    expect(typedValue(typed, kind), typed).toEqual({
      ok: false,
      reason: expect.stringContaining(`contains ${name}, which a`),
    });
});

test("a value that was cleaned once does not change again", async () => {
  const unit = fc.constantFrom(..."ab .\"'“”‘’<>\n\r\t\u00A0\u200B\uFEFF", "Bearer ", "🚀");
  await fc.assert(
    fc.property(
      fc.string({ unit, maxLength: 12 }),
      fc.constantFrom("token" as const, "secret" as const, "url" as const, "name" as const, "header" as const),
      (typed, kind) => {
        const once = typedValue(typed, kind);
        if (once.ok) expect(typedValue(once.value, kind)).toEqual(once);
      },
    ),
    { seed: 13, numRuns: 1_000 },
  );
});
