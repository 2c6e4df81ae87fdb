import { Command } from "commander";
import { afterEach, expect, test, vi } from "vitest";
import { resolveTarget, type TargetOptions, withTarget } from "./target.ts";

afterEach(() => vi.unstubAllEnvs());

const target = (...args: string[]) =>
  resolveTarget(withTarget(new Command()).parse(args, { from: "user" }).opts<TargetOptions>(), "viewer");

test("a pasted address or token is cleaned up", async () => {
  const edge = { url: "http://127.0.0.1:8080", token: "eyJ.a-b_c.d" };
  expect(await target("--url", " HTTP://127.0.0.1:8080/docs ", "--token", " eyJ.a-b_c.d\n")).toMatchObject(edge);
  vi.stubEnv("MPREG_URL", "127.0.0.1:8080/");
  vi.stubEnv("MPREG_TOKEN", "eyJ.a-b_c.d\r");
  expect(await target()).toMatchObject(edge);
});

test("an invalid character is reported with its flag or variable", () => {
  expect(() => target("--token", "eyJ.a\u00A0b.c")).toThrow("--token contains the invisible character U+00A0");
  expect(() => target("--token", '"eyJ.a.c"')).toThrow("--token has quotes around its value: remove them");
  expect(() => target("--token", "Bearer eyJ.a.c")).toThrow("--token begins with a part of a header");
  vi.stubEnv("MPREG_TOKEN", "eyJ.a”b.c");
  expect(() => target("--url", "127.0.0.1:8080")).toThrow("MPREG_TOKEN contains the character ” (U+201D)");
});
