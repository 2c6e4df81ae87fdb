/** Finds the given edges that work, so that one broken edge does not prevent the other checks. */
import type { ListedHub } from "../../../client/answers.ts";
import { callOk, problemIn, type Target } from "../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../base/errors.ts";
import { type Check, failed, messageOf, ok } from "./check.ts";

const TOKEN_ADVICE =
  "create a token with npx --no-install mpreg token --role admin, and pass it with --token or MPREG_TOKEN";

interface Description {
  readonly federation: string;
  readonly version: string;
  readonly hubs: readonly ListedHub[];
}

export interface Contact extends Description {
  readonly working: [Target, ...Target[]];
  readonly broken: readonly Target[];
}

/** Describes the federation as the first working edge sees it. Throws if no edge works. */
export async function contact(edges: readonly Target[]): Promise<Contact> {
  const results = await Promise.allSettled(edges.map(describe));
  const [first, ...others] = edges.filter((_, i) => results[i]?.status === "fulfilled");
  const description = results.find((result) => result.status === "fulfilled")?.value;
  if (first && description) {
    const broken = edges.filter((_, i) => results[i]?.status === "rejected");
    return { ...description, working: [first, ...others], broken };
  }
  const errors = results.flatMap((result): unknown[] => (result.status === "rejected" ? [result.reason] : []));
  // A refused token is reported alone, because the checks can run once it is replaced.
  const refusal = errors.find(isAboutToken);
  if (refusal || edges.length === 1) throw refusal ?? errors[0];
  const lines = edges.map((edge, i) => `  ${faultOf(edge, errors[i])}`);
  throw new CommandError(["none of the edges works:", ...lines].join("\n"));
}

/** Waits for the broken edges, which may only be starting, and passes each one that recovers to `onRecovery`. */
export function brokenEdges(broken: readonly Target[], onRecovery: (edge: Target) => void): Check {
  return {
    expected: "every given edge answers and accepts the token",
    advice:
      "Check the URL, and that its region is deployed and has the same JWT_SECRET_KEY as the others. The other checks do not use this edge, so run mpreg verify again when it answers.",
    run: (session) =>
      Promise.all(
        broken.map((edge) =>
          session
            .eventually(() => describe(edge))
            .then(
              () => {
                onRecovery(edge);
                return ok(`${edge.url}: answered after a retry`);
              },
              (error: unknown) => failed(faultOf(edge, error)),
            ),
        ),
      ),
  };
}

async function describe(edge: Target): Promise<Description> {
  const { federation, version, role } = await callOk(edge, ({ api }) => api.session.$get()).catch((error: unknown) =>
    askForAdmin(error, edge),
  );
  if (role !== "admin") throw usageError(`the token has the role ${role}, but the checks need admin: ${TOKEN_ADVICE}`);
  const { hubs } = await callOk(edge, ({ api }) => api.registry.status.$get());
  return { federation, version, hubs };
}

function faultOf({ url }: Target, error: unknown): string {
  const message = messageOf(error);
  return message.startsWith(url) ? message : `${url}: ${message}`;
}

function isAboutToken(error: unknown): boolean {
  return error instanceof CommandError && (error.exitCode === EXIT.usage || problemIn(error).status === 401);
}

/** Replaces the advice of a 401, which names a role that suffices for the first call but not for the checks. */
function askForAdmin(error: unknown, { token, tokenAdvice }: Target): never {
  const problem = problemIn(error);
  if (problem.status !== 401) throw error;
  const reason = token === null ? "no token was given" : problem.detail;
  const advice = tokenAdvice?.("admin").join("\n  ") ?? TOKEN_ADVICE;
  throw new CommandError(`401 ${problem.code}: ${reason}\n  the checks need admin: ${advice}`, EXIT.failed, problem);
}
