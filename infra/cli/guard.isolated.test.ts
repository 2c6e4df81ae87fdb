import { PassThrough } from "node:stream";
import { Command } from "commander";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { acceptYes, guard } from "./guard.ts";

const LOSS = "checkout would have no healthy cluster";
const WARNING = `warning: ${LOSS}\n`;
let printed = "";

beforeEach(() => {
  printed = "";
  vi.stubEnv("CI", "");
  connect(false);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Replaces the standard streams. The user types `answer` when asked, or closes the input if it is null. */
function connect(isTTY: boolean, answer: string | null = null, showsErrors = isTTY) {
  const input = Object.assign(new PassThrough(), { isTTY });
  const output = Object.assign(new PassThrough(), { isTTY: showsErrors });
  vi.spyOn(output, "write").mockImplementation((text) => {
    printed += text;
    if (String(text).includes("[y/N]"))
      setImmediate(() => (answer === null ? input.end() : input.write(`${answer}\n`)));
    return true;
  });
  vi.spyOn(process, "stdin", "get").mockReturnValue(input as never);
  vi.spyOn(process, "stderr", "get").mockReturnValue(output as never);
}

test("a change without losses prints nothing, and is never refused", async () => {
  await guard([], {});
  expect(printed).toBe("");
});

test("a script is refused, and learns how to go on", async () => {
  await expect(guard([LOSS], {}, "Start another copy first")).rejects.toMatchObject({
    message: "nothing was changed. Start another copy first. To go on in any case, add --yes",
    exitCode: 1,
    body: { losses: [LOSS] },
  });
  expect(printed).toBe(WARNING);
});

test.each([{ yes: true }, { force: true }])("%o answers the question, and keeps the warning", async (consent) => {
  connect(true);
  await guard([LOSS], consent);
  expect(printed).toBe(WARNING);
});

test.each(["y", " YES "])("a terminal asks after the warning, and %j agrees", async (answer) => {
  connect(true, answer);
  await guard([LOSS], {});
  expect(printed).toMatch(/^warning: checkout .*Go on\? \[y\/N\]/s);
});

test.each(["", "n", "yellow", null])("the answer %j refuses", async (answer) => {
  connect(true, answer);
  await expect(guard([LOSS], {})).rejects.toThrow("nothing was changed");
});

test("in CI, a terminal is refused without a question", async () => {
  vi.stubEnv("CI", "true");
  connect(true, "y");
  await expect(guard([LOSS], {})).rejects.toThrow("add --yes");
  expect(printed).toBe(WARNING);
});

test("a script that hides its errors is refused without a question, although its input is a terminal", async () => {
  connect(true, "y", false);
  await expect(guard([LOSS], {})).rejects.toThrow("add --yes");
  expect(printed).toBe(WARNING);
});

test.each(["0", "", "1", "false", "always"])("MPREG_CONFIRM=%j sets --yes only if it is 0", (value) => {
  vi.stubEnv("MPREG_CONFIRM", value);
  const command = new Command().action(() => {});
  acceptYes(command);
  expect(command.parse([], { from: "user" }).opts()).toEqual(value === "0" ? { yes: true } : {});
});

test("each loss stays on one line, and a long list is cut", async () => {
  await guard(Array(25).fill("a\nb"), { yes: true });
  const lines = printed.trimEnd().split("\n");
  expect(lines).toHaveLength(21);
  expect(lines.at(-1)).toBe("warning: and 5 more");
});
