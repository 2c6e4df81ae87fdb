/** The list of service names. */
import { answer, api } from "./api.ts";
import { useLive } from "./live.ts";

/** Returns null while loading. */
export function useServices(): readonly string[] | null {
  const { data } = useLive("services", () => answer(api.services.$get({ query: { limit: "1000" } })), 30_000);
  return data?.services.map(({ name }) => name) ?? null;
}
