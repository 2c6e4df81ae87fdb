import type { ProblemBody } from "../../edge/filters/http/index.ts";

/** Shows an error response from the edge. */
export function Notice({ problem }: { problem: ProblemBody | null }) {
  if (problem === null) return null;
  const errors = problem.errors?.filter(({ message }) => message !== problem.detail) ?? [];
  return (
    <div class="notice" role="alert">
      <strong>{problem.title}</strong>
      <p>{problem.detail}</p>
      {errors.length > 0 && (
        <ul>
          {errors.map(({ path, message }) => (
            <li key={path}>
              <code>{path}</code> {message}
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
