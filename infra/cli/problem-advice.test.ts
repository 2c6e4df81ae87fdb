import { execFile } from "node:child_process";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { Command } from "commander";
import { expect, onTestFinished, test } from "vitest";
import { ERROR_CODES } from "../../hub-core/base/error-codes.ts";
import { problemError } from "../base/api.ts";
import type { CommandError } from "../base/errors.ts";
import { ROOT } from "../base/layout.ts";
import { HubRefused } from "../base/rollout/hub-duties.ts";
import { withAdvice } from "./problem-advice.ts";

/** The lines that the command `mpreg things show`, which has `flags`, prints for a problem. */
function printed(body: object, flags: readonly string[] = [], args: readonly string[] = []): string[] {
  const command = new Command("mpreg").command("things").command("show");
  for (const flag of flags) command.option(`${flag} <value>`);
  command.parseOptions([...args]);
  return (withAdvice(problemError({ status: 400, body }), command) as CommandError).message.split("\n");
}

function invalid(path: string, message: string): object {
  return { code: "invalid_request", detail: `${path}: ${message}`, errors: [{ path, message }] };
}

test("a refusal is followed by its remedy, with a command that can be pasted", () => {
  const body = { code: "cluster_unknown", detail: 'No cluster "a" is registered.' };
  expect(printed(body).slice(1)).toEqual(["  `npx --no-install mpreg clusters` lists the ids."]);
  expect(printed(body, ["--state-dir"], ["--state-dir", "my dir"])[1]).toContain("clusters --state-dir 'my dir'`");
});

test("every code gets advice from a command that has the flags of its remedy", () => {
  const silent = Object.entries(ERROR_CODES).filter(
    ([code, { remedy }]) =>
      code !== "unauthenticated" && printed({ code, detail: "d" }, [...new Set(remedy.match(/--[a-z-]+/g))]).length < 2,
  );
  expect(silent.map(([code]) => code)).toEqual([]);
});

test.each([
  ["hub_starting", "Hub a was paused. Try again in a moment."],
  ["incident_unknown", "There is no incident 1. mpreg incidents and GET /api/incidents list them."],
  ["cursor_invalid", "Invalid cursor. Omit it to start from the first page."],
  ["take_over_unconfirmed", "Nothing was changed. Add --take-over."],
  ["of_a_newer_edge", "No."],
  ["constructor", "No."],
])("%s gets nothing beyond the detail %j", (code, detail) => {
  expect(printed({ code, detail }, ["--take-over"])).toEqual([`400 ${code}: ${detail}`]);
});

test("a hub's refusal of a drain or a shutdown gets its remedy too", () => {
  const error = withAdvice(new HubRefused("a", 404, "hub_unknown: d"), new Command("mpreg"));
  expect(error).toMatchObject({ message: "a: 404 hub_unknown: d\n  `npx --no-install mpreg hubs` lists the ids." });
});

test("a flag is suggested only to a command that has it", () => {
  const body = { code: "no_quorum", detail: "d" };
  expect(printed(body, ["--consistency"]).join()).toContain("--consistency stale");
  expect(printed(body).join()).not.toContain("--consistency");
});

test.each([
  ["ttl_ms", "--ttl", "Too small: expected number to be >=1000", "--ttl: expected at least 1000ms"],
  ["health_check.interval_ms", "--health-interval", "is odd", "--health-interval: is odd"],
  ["health_check.path", "--check", "is odd", "--check: is odd"],
  ["services[0].name", "--service", "is odd", "--service: is odd"],
  ["query.limit", "--limit", "Too big: expected number to be <=10", "--limit: expected at most 10"],
  ["cluster_id", "--id", "is odd", "--id: is odd"],
])("the invalid field %s is named as %s, unless it has come from a file", (path, flag, message, expected) => {
  expect(printed(invalid(path, message), [flag], [flag, "x"])).toEqual([
    `400 invalid_request: ${expected}`,
    "  (see mpreg things show --help)",
  ]);
  expect(printed(invalid(path, message), [flag])[0]).toBe(`400 invalid_request: ${path}: ${message}`);
});

test("a parameter in a detail becomes a flag, but the user's own text stays", () => {
  const detail = 'There is no key "a scope=b". Try scope=region:{id} or since=0.';
  expect(printed({ code: "key_unknown", detail }, ["--scope"])[0]).toBe(
    '400 key_unknown: There is no key "a scope=b". Try --scope region:{id} or since=0.',
  );
});

test("mpreg prints the remedy to standard error, and with --json only the edge's problem", async () => {
  const problem = { status: 404, code: "decision_unknown", detail: "route x was not found" };
  const edge = createServer((_, response) => response.writeHead(404).end(JSON.stringify(problem)));
  await new Promise<void>((resolve) => edge.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void edge.close());
  const url = `http://127.0.0.1:${(edge.address() as AddressInfo).port}`;
  const args = [join(ROOT, "infra/bin/mpreg.js"), "replay", "x", "--url", url, "--token", "t"];
  const run = (...more: string[]) => promisify(execFile)(process.execPath, [...args, ...more]).catch((error) => error);
  const [text, json] = await Promise.all([run(), run("--json")]);
  expect(text).toMatchObject({ code: 1, stdout: "", stderr: expect.stringContaining("mpreg route --explain") });
  expect(json).toMatchObject({ code: 1, stdout: `${JSON.stringify(problem)}\n`, stderr: "" });
}, 30_000);

test("only a command that has --idempotency-key advises it", () => {
  const body = { code: "outcome_unknown", detail: "d", idempotency_key: "k" };
  expect(printed(body, ["--idempotency-key"]).join()).toContain("add --idempotency-key k");
  expect(printed(body).join()).not.toContain("--idempotency-key");
});

test("a detail suggests a parameter only to a command that has its flag", () => {
  const body = { code: "no_quorum", detail: "No leader. Try again. A read of keys can use consistency=stale instead." };
  expect(printed(body)[0]).toBe("400 no_quorum: No leader. Try again.");
  expect(printed(body, ["--consistency"])[0]).toContain("can use --consistency stale instead.");
});
