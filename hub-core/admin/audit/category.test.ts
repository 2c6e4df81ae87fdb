import { expect, test } from "vitest";
import { categoryOf } from "./archive.ts";

test.each([
  ["cluster.remove", "c", "operator", "cluster.remove"],
  ["cluster.maintenance", "c", "operator", "cluster.maintenance"],
  ["hub.shutdown", "", "admin", "hub.shutdown"],
  ["restore", "global", "admin", "restore"],
  ["state.expire", "global:k", null, "state.expire"],
  ["state.delete", "global:k", "admin", "state.delete"],
  ["state.put", "global:mpreg/revoked/tokens/t", "admin", "decision"],
  ["state.delete", "global:mpreg/revoked/tokens/t", "admin", "decision"],
  ["proposal.create", "mpreg/config", "admin", "decision"],
  ["state.delete", "global:k", "operator", null],
  ["state.put", "global:k", "admin", null],
  ["cluster.register", "c", "admin", null],
  ["refused", "POST /admin/drain", "operator", null],
] as const)("AUDIT-9: %s of %s by the role %s has the category %s", (action, target, role, category) => {
  expect(categoryOf({ action, target, role })).toBe(category);
});
