/** The table of docs/reference/ERRORS.md. */
import { type DeclaredError, ERROR_CODES } from "../../hub-core/base/error-codes.ts";
import { table, withGenerated } from "./markdown.ts";

export function withErrors(page: string): string {
  const rows = Object.entries<DeclaredError>(ERROR_CODES).map(([code, { status, retry, cause, remedy, api, see }]) => [
    `\`${code}\``,
    status.join(", ") || "-",
    see === undefined ? cause : `${cause} [More](${`../${see}`.replace("../reference/", "")})`,
    api === undefined ? remedy : `${remedy} API: ${api}`,
    retry,
  ]);
  return withGenerated(page, ["## Codes", table(["code", "status", "cause", "remedy", "retry"], rows)]);
}
