import * as fc from "fast-check";
import { expect, test } from "vitest";
import { REVOKED_SUBJECTS, REVOKED_TOKENS } from "../../hub-core/protocols/reserved-keys/keys.ts";
import { Revocations } from "../../hub-core/protocols/reserved-keys/revocations.ts";
import { subjectOf } from "../../infra/cli/commands/setup/token.ts";
import { revokeSchema } from "../../workers/edge/handlers/admin/revocations.ts";
import { keySchema } from "../../workers/edge/handlers/keys/state/keys.ts";
import { awkward } from "./fields.ts";

const CALLER = { subject: "", role: "operator", tokenId: null, issuedAt: 5, requestId: "", trace: null } as const;

function revokes(typed: string, name: string, prefix = REVOKED_SUBJECTS): boolean {
  const key = keySchema.parse(prefix + revokeSchema.parse({ subject: typed }).subject);
  return (
    Revocations.from({ digest: 0, keys: [key], times: [[Infinity, Infinity]] }).refusal(
      { ...CALLER, subject: name, tokenId: name },
      0,
    ) !== null
  );
}

test("DECIDE-10: a token can be revoked by any subject or id that it has, which revokes no other", async () => {
  const prefixes = fc.constantFrom(REVOKED_SUBJECTS, REVOKED_TOKENS);
  await fc.assert(
    fc.property(awkward, fc.constantFrom(1, 200), prefixes, (text, times, prefix) => {
      const name = text.repeat(times);
      return revokes(name, name, prefix) && !revokes(name, `${name}x`, prefix);
    }),
  );
});

test("DECIDE-10: invisible differences do not save a token from its revocation, and visible ones do", () => {
  for (const name of ["José\r", "\uFEFFJosé", "José ", "Jose\u0301"])
    expect([revokes("José", name), revokes(name, "José")]).toEqual([true, true]);
  for (const name of ["josé", "'José'", "Jo sé"]) expect(revokes("José", name)).toBe(false);
});

test("DECIDE-10: an older revocation of another spelling does not replace a newer one", () => {
  const keys = ["ada", "ada "].map((name) => REVOKED_SUBJECTS + name);
  const revoked = Revocations.from({
    digest: 0,
    keys,
    times: [
      [99, 9],
      [99, 1],
    ],
  });
  expect(revoked.refusal({ ...CALLER, subject: "ada" }, 10)).not.toBeNull();
});

test("a new token's subject has no padding and no control character", () => {
  expect(["alice\r", '"Basic" Support'].map(subjectOf)).toEqual(["alice", '"Basic" Support']);
  expect(() => subjectOf("a\nb")).toThrow("--subject contains a line break");
  expect(() => subjectOf("\r")).toThrow("--subject is empty");
});
