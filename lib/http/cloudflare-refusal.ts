/** Recognises the pages with which Cloudflare answers instead of a Worker. Returns null for any other response. */
export function cloudflareRefusal({ headers }: Pick<Response, "headers">, body = ""): string | null {
  if (headers.get("cf-mitigated") === "challenge")
    return "a challenge of the zone. Turn off Bot Fight Mode, and exempt this host from other rules";
  if (/error\W+(code\W+)?1103\b/i.test(body))
    return "Cloudflare's error 1103. Check whether the account has reached its spending limit for Workers";
  if (/error\W+(code\W+)?1102\b/i.test(body))
    return "Cloudflare's error 1102, for too much CPU time or memory. Check that the account has the Workers Paid plan";
  if (/error\W+(code\W+)?1003\b/i.test(body))
    return "Cloudflare's error 1003, because a Worker cannot fetch an IP address. Use a host name";
  if (/error\W+(code\W+)?1042\b/i.test(body))
    return "Cloudflare's error 1042, for a fetch to a Worker of the same zone. Use a service binding, or the compatibility flag global_fetch_strictly_public";
  return null;
}
