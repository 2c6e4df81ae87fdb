/** The part of `fetch` that a call to a region needs. */
export type TextFetch = (
  url: string,
  init: { method: string; headers: Record<string, string>; body: string; redirect: "manual"; signal: AbortSignal },
) => Promise<Pick<Response, "status" | "text">>;
