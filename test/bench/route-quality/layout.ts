/** What `platform.ts` knows about the parties of a scenario, which it finds by their numbers. */
export interface Layout {
  readonly regions: Readonly<Record<string, { readonly party: number; readonly url: string }>>;
  /** The airport codes of regions and edges. */
  readonly dataCentres: Readonly<Record<number, string>>;
  /** Where Cloudflare locates each caller's address. */
  readonly callers: Readonly<Record<number, { readonly latitude: number; readonly longitude: number }>>;
}
