/** Checks that the options of a service with `failover: single_active` fit together. */
import type { Contradiction } from "../../base/config/read-file.ts";
import type { Path } from "../../base/config/schema-walk.ts";
import type { DeclaredService } from "./declaration.ts";
import { isSigningSecret, SIGNING_SECRET_EXPECTED } from "./receivers.ts";

/** No message contains a URL or a secret. */
export function failoverContradictions(service: DeclaredService, at: Path): Contradiction[] {
  const { name, failover, failover_after_ms, automatic_failover, promotion } = service;
  const found: Contradiction[] = [];
  const expect = (path: Path, expected: string): number =>
    found.push({ path: [...at, ...path], expected, message: `the service ${name} needs ${expected}` });
  if (failover !== "single_active" && (failover_after_ms ?? automatic_failover ?? promotion) !== undefined)
    expect([], "failover: single_active, because failover_after, automatic_failover and promotion belong to it");
  if (promotion?.type === "webhook") {
    if (promotion.url === undefined) expect(["promotion", "url"], "a url for its promotion");
    if (!isSigningSecret(promotion.secret)) expect(["promotion", "secret"], SIGNING_SECRET_EXPECTED);
  } else if ((promotion?.url ?? promotion?.secret) !== undefined)
    expect(["promotion", "type"], "the type webhook for a promotion with a url or a secret");
  return found;
}
