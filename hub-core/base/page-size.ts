const DEFAULT_PAGE = 100;
export const MAX_PAGE = 1_000;

export function pageSize(limit = DEFAULT_PAGE): number {
  return Math.min(MAX_PAGE, Math.max(1, limit));
}
