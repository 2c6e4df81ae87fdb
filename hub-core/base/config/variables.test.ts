// biome-ignore-all lint/suspicious/noTemplateCurlyInString: that is the notation of variables in files.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { fillVariables, foreignPlaceholder, namedVariables } from "./variables.ts";

const ENV = { HOST: "db.example", EMPTY: "", PORT: "8080", DOLLAR: "$HOST and ${HOST}" };
const filled = (text: string, isSecret = false) => fillVariables(text, ENV, isSecret ? "password" : "strict");

test.each([
  ["${HOST}", "db.example"],
  ["http://${HOST}:${PORT}/", "http://db.example:8080/"],
  ["${HOST:-other}", "db.example"],
  ["${NONE:-other}", "other"],
  ["${NONE-other}", "other"],
  ["${EMPTY:-other}", "other"],
  ["${EMPTY-other}", ""],
  ["${EMPTY}", ""],
  ["${NONE:-}", ""],
  ['${NONE:-{"a":{"b":"c"}}}', '{"a":{"b":"c"}}'],
  ['${NONE:-it\'s "quoted"}', 'it\'s "quoted"'],
  ["${NONE:-${ALSO_NONE:-${HOST}}}!", "db.example!"],
  ["${HOST:?set it}", "db.example"],
  ["$${HOST} costs 5$", "${HOST} costs 5$"],
  ["$$HOST", "$HOST"],
  ["${DOLLAR}", "$HOST and ${HOST}"],
  ["/users?$select=id&$5", "/users?$select=id&$5"],
])("CONFIG-3: %s is filled in as %s", (text, expected) => {
  expect(filled(text)).toEqual({ text: expected, faults: [] });
});

test.each([
  ["${NONE}", "${NONE}", "needs the environment variable NONE, which is not set: export NONE=… first"],
  ["a ${NONE:?set it}", "${NONE:?set it}", "needs the environment variable NONE, which is not set: set it"],
  ["${EMPTY:?set it}", "${EMPTY:?set it}", "needs the environment variable EMPTY, which is empty: set it"],
  ["${NONE:-${ALSO_NONE}}", "${ALSO_NONE}", "needs the environment variable ALSO_NONE"],
  ["${HOST:+other}", "${HOST:+other}", "is not understood"],
  ["${ HOST }", "${ HOST }", "is not understood"],
  ["${1}", "${1}", "is not understood"],
  ["${HOST", "${HOST", "has no } at its end"],
  ["$HOST", "$HOST", "write ${HOST} for the variable, or $$HOST for the text"],
  ["http://$MY_HOST:80", "$MY_HOST", "write ${MY_HOST}"],
  ["$none", "$none", "write ${none}"],
])("CONFIG-31: %s is reported, and named", (text, written, reason) => {
  expect(filled(text).faults).toMatchObject([{ written, reason: expect.stringContaining(reason) }]);
});

test("CONFIG-31: a passphrase may have dollar signs, and no error shows a part of it", () => {
  for (const secret of [
    "pa$word",
    "$ecret",
    "a$B$C",
    "x$5",
    "pa$$word",
    "$$",
    "100%safe%sure",
    "#{",
    "a{{b",
    "a$(b;c)",
    "a<b>",
    "<hunter2-x>",
    "@A@b",
  ]) {
    expect(filled(secret, true), secret).toEqual({ text: secret, faults: [] });
    expect(foreignPlaceholder(secret, "password"), secret).toBeNull();
  }
  expect(filled("$${HOST}", true).text).toBe("${HOST}");
  expect(filled("$$HOST", true).text).toBe("$HOST");
  expect(filled("$JWT_SECRET_KEY", true).faults).toHaveLength(1);
  expect(JSON.stringify(filled("${hunter2", true).faults)).not.toContain("hunter");
});

test.each([
  "{{ X }}",
  "a {{ .Values.host }}",
  "<% X %>",
  "<%= x %>",
  "<%= ENV.fetch(:KEY, nil) %>",
  "<%= ENV['KEY'] %>",
  "<%= @key %>",
  "#{X}",
  "%X%",
  "http://%MY_HOST%/",
  "$(hostname)",
  "$(< /run/secrets/key)",
  "{{ lookup('env', 'KEY') }}",
  'a {{ .Values.key | default "x:y" }}',
  "$env:JWT_SECRET_KEY",
  "@JWT_SECRET_KEY@",
  "__JWT_SECRET_KEY__",
  "<your-secret-key>",
])("CONFIG-31: %s, which another tool should have filled in, is named", (text) => {
  const written = text.replace(/^a |http:\/\/|\/$/g, "");
  for (const isSecret of text.includes("http") ? [false] : [false, true])
    expect(foreignPlaceholder(text, isSecret ? "password" : "strict")).toMatchObject({
      written,
      reason: expect.stringContaining(written),
    });
});

test("what is percent-encoded, and braces of JSON, are no placeholders", () => {
  for (const text of ["/a%20b%20c", "%C3%BC%C3%A4", '{"a":{"b":{}}}', "100%", "<5%"])
    expect(foreignPlaceholder(text, "strict"), text).toBeNull();
});

test("all variables of a text are named, and whether they have a default", () => {
  expect(namedVariables("$${NOT} ${A} ${B:-${C}} ${D:?msg} $E ${")).toEqual([
    { name: "A", isNeeded: true },
    { name: "B", isNeeded: false },
    { name: "C", isNeeded: false },
    { name: "D", isNeeded: true },
  ]);
});

test("whatever the text, it is filled in or reported, and doubled dollar signs give back any text", async () => {
  const unit = fc.constantFrom(..."$${}:-?X a", "${X", "$$");
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 30 }), (text) => {
      fillVariables(text, { X: "1" });
      namedVariables(text);
      expect(fillVariables(text.replaceAll("$", "$$$$"), {})).toEqual({ text, faults: [] });
    }),
    { seed: 13, numRuns: 500 },
  );
});
