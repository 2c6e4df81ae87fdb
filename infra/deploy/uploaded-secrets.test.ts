import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { readDeployable } from "./deployable.ts";
import { secretsRefusal } from "./uploaded-secrets.ts";

const federation = await readDeployable(join(import.meta.dirname, "../topologies/three-regions.yaml"));
const [A, B] = ["a".repeat(32), "b".repeat(32)];
const lines = (peer: string, user = A): string => `MPREG_PEER_KEY=${peer}\nJWT_SECRET_KEY=${user}\n`;

let directory: string;
const record = (): string => join(directory, "deploy/first/uploaded-keys.json");

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg secrets "));
});
afterEach(() => rm(directory, { recursive: true }));

async function upload(flags: string, text: string, env: Record<string, string> = {}): Promise<string | null> {
  const file = join(directory, "my.env");
  await writeFile(file, text);
  const refusal = await secretsRefusal(
    federation,
    ["deploy", ...flags.split(" "), "--secrets-file", file],
    env,
    directory,
  );
  return refusal?.replace(file, "FILE") ?? null;
}

test.each([
  [lines(""), {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(A, '" "'), {}, "JWT_SECRET_KEY in FILE is empty."],
  [lines("$UNSET"), {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(A) + lines(""), {}, "MPREG_PEER_KEY in FILE is empty."],
  ['{ "MPREG_PEER_KEY": "" }', { MPREG_PEER_KEY: A }, "MPREG_PEER_KEY in FILE is empty."],
  ['\uFEFF{ "MPREG_PEER_KEY": "" }', {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(`\${A_LONG_NAME_THAT_IS_UNSET:-short}`), {}, "MPREG_PEER_KEY in FILE has fewer than 16 characters."],
  [lines("short"), {}, "MPREG_PEER_KEY in FILE has fewer than 16 characters."],
  [lines(A), { JWT_SECRET_KEY: "" }, "The environment variable JWT_SECRET_KEY, which overrides FILE, is empty."],
])("%j with the environment %j is refused", async (text, env, reason) => {
  expect(await upload("--env us-east", text, env)).toContain(reason);
});

test("a value may come from the environment, and a file may leave a secret out", async () => {
  expect(await upload("--env us-east", lines("", `\${KEY}`), { MPREG_PEER_KEY: A, KEY: A })).toBeNull();
  expect(await upload("--env us-east", lines(`\${KEY:-x}`), { KEY: A })).toBeNull();
  expect(await upload("--env eu-west", `JWT_SECRET_KEY=${A}`)).toBeNull();
});

test.each(["--env eu-west", "--env=eu-west", "-e eu-west", "-e=eu-west", "--minify"])(
  "with %s, a key that differs from another region's is refused until the record is deleted",
  async (flags) => {
    const env = { CLOUDFLARE_ENV: flags === "--minify" ? "eu-west" : "us-east" };
    expect(await upload("--env us-east", lines(A))).toBeNull();
    expect(await readFile(record(), "utf8")).not.toContain(A);
    expect(await upload(flags, lines(B), env)).toMatch(
      /^MPREG_PEER_KEY in FILE differs from the value that us-east got/,
    );
    expect(await upload(flags, lines(A, B), env)).toContain(`delete ${record()} and upload every region`);
    await rm(record());
    expect(await upload(flags, lines(B), env)).toBeNull();
  },
);

test("a dry run, a refused upload and the region's own last upload bind no later one", async () => {
  await upload("--env eu-west --dry-run", lines(B));
  await upload("--env eu-west", lines(B, ""));
  await upload("--env us-east", lines(B));
  expect(await upload("--env us-east", lines(A))).toBeNull();
  expect(await upload("--env eu-west", lines(A))).toBeNull();
});

test("a key can be rotated one region at a time", async () => {
  const rotating = `${lines(B)}MPREG_PEER_KEY_PREVIOUS=${A}`;
  for (const text of [lines(A), rotating, lines(B)])
    for (const region of ["us-east", "eu-west"]) expect(await upload(`--env ${region}`, text)).toBeNull();
});

test.each([[[]], [["--secrets-file", "gone.env"]], [["--secrets-file", "/dev/null"]]])(
  "%j is left to wrangler",
  async (flags) => {
    expect(await secretsRefusal(federation, ["deploy", "--env", "us-east", ...flags], {}, directory)).toBeNull();
  },
);
