/** Identifies a caller of the entrypoint `Api` by the `props` of its service binding, which only a deployer can set. */
import { z } from "zod";
import { BINDING_SUBJECT, type Binding } from "../../../../hub-core/base/caller.ts";
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";
import { answered, type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { HIGHEST_FIRST, includes } from "./roles.ts";

type Rules = Pick<SecurityConfig, "highestBindingRole">;

const KEY = "security.authorization.highest_binding_role";
/** A hub stores the binding with a session's socket, where the platform allows 2 KiB. */
const MAX_NAMESPACE_CHARS = 512;
const MAX_SUBJECT_CHARS = 120;

/** Unknown keys are refused, because a misspelled `namespaces` would grant all namespaces. */
const propsSchema = z.strictObject(
  {
    role: z.enum(HIGHEST_FIRST, "must be viewer, operator or admin"),
    namespaces: z
      .array(
        z.string("must be a name, optionally ending in *").regex(/^(?=.)[\w.:@-]{0,128}\*?$/),
        "must be a list of at least one name",
      )
      .min(1)
      .refine(
        (names) => names.join().length <= MAX_NAMESPACE_CHARS,
        `may have ${MAX_NAMESPACE_CHARS} characters in total`,
      )
      .optional(),
    subject: z
      .string(`must have 1 to ${MAX_SUBJECT_CHARS} printable ASCII characters`)
      .regex(/^[ -~]+$/)
      .max(MAX_SUBJECT_CHARS)
      .optional(),
  },
  "must be an object with no other keys than role, namespaces and subject",
);

const OFF = refused(
  403,
  "bindings_off",
  `The entrypoint Api is off. Set ${KEY} to viewer, operator or admin in the federation file, and deploy every region.`,
);

export function readBinding(props: unknown, rules: Rules): Reply<Binding> {
  if (!rules.highestBindingRole) return OFF;
  const parsed = propsSchema.safeParse(props ?? {});
  if (!parsed.success) {
    const faults = parsed.error.issues.map(({ path, message }) => `${["props", ...path].join(".")} ${message}`);
    const detail = `The service binding is not valid: ${faults.join(", and ")}. An example is "props": { "role": "viewer", "namespaces": ["shop"] }.`;
    return refused(403, "binding_invalid", detail);
  }
  const { role, namespaces = null, subject = namespaces?.join().slice(0, MAX_SUBJECT_CHARS) ?? role } = parsed.data;
  const binding = {
    role,
    namespaces,
    subject: subject.startsWith(BINDING_SUBJECT) ? subject : BINDING_SUBJECT + subject,
  };
  return bindingRefusal(binding, rules) ?? answered(binding);
}

/** A ticket, a session or another region may bring a binding that was admitted under other settings. */
export function bindingRefusal({ role }: Binding, { highestBindingRole: highest }: Rules): Refusal | null {
  if (!highest) return OFF;
  if (includes(highest, role)) return null;
  const detail = `The service binding has the role ${role}, but ${KEY} is ${highest}. Lower props.role, or raise that key in the federation file.`;
  return refused(403, "binding_role_too_high", detail);
}
