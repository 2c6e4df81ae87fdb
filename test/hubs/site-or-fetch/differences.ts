/** Every difference between a site and `mpreg.fetch`, and its reason. */

/** One field of one exchange, whose value on a way differs from that behind the site. */
export type Row = Readonly<Record<"way" | "exchange" | "field" | "site" | "fetch", string>>;
/** A text must be the whole value. A missing key matches any. */
type Pattern = Readonly<Partial<Record<keyof Row, string | RegExp>>>;

export function matches(pattern: Pattern, row: Row): boolean {
  return Object.entries(pattern).every(([key, wanted]) => {
    const value = row[key as keyof Row];
    return typeof wanted === "string" ? value === wanted : wanted.test(value);
  });
}

export const NONE = "(none)";
const UNDECLARED = /^(registered|http)$/;
/** The errors that MPREG makes for a request without `Accept: text/html`. */
const OF_PROGRAM = /^(program meets|method GET with a (chunked )?body|method TRACE to a service with secrets)/;

export const DIFFERENCES: readonly { readonly reason: string; readonly rows: readonly Pattern[] }[] = [
  {
    reason:
      "The client removes the x-mpreg-* headers of a visitor, so a Worker's loop needs a counter of another name.",
    rows: [
      { field: "copy's x-mpreg-hops", site: "1", fetch: NONE },
      { field: "copy's mpreg-hops", site: NONE, fetch: "1" },
    ],
  },
  {
    reason: "A copy that is a Worker gets no x-real-ip, and reads the address from this header.",
    rows: [{ field: "copy's x-mpreg-client-address", site: NONE, fetch: "203.0.113.9" }],
  },
  {
    reason: "The platform names the Worker that has sent a request.",
    rows: [{ field: "copy's cf-worker", site: /^(site\.|\(none)/, fetch: /^mpreg-eu\./ }],
  },
  {
    reason: "The Worker's runtime has already answered Expect, and the fetch of Node refuses that header.",
    rows: [{ exchange: "upload that expects 100", field: "copy's expect", fetch: NONE }],
  },
  {
    reason:
      "The response goes to a Worker first. It may read these documented headers, and the client needs the attempts.",
    rows: [
      { field: "visitor's x-mpreg-attempts", site: NONE },
      { field: /^visitor's x-mpreg-(cluster|decision)$/, site: NONE, exchange: /^(?!browser meets)/ },
      { field: "visitor's x-mpreg-error", site: NONE, exchange: /^browser meets|declared|write from a reset/ },
      { field: "visitor's x-mpreg-hub", site: NONE, exchange: OF_PROGRAM },
    ],
  },
  {
    reason: "Every response of an edge has the request's id and its trace.",
    rows: [
      { field: "visitor's x-request-id", site: /^(\(none\)|theirs)$/, fetch: /^(r1|UUID)$/ },
      { field: "visitor's traceparent", site: NONE },
    ],
  },
  {
    reason: "A cache between the Worker and an edge's URL must not show the page at the edge's own origin.",
    rows: [{ way: "http", field: "visitor's vary", fetch: /x-mpreg-origin$/ }],
  },
  {
    reason: "The platform asks an edge's URL without TLS only for gzip, so it decodes what a copy still sends in br.",
    rows: [
      {
        way: "http",
        exchange: /^body .* in br/,
        field: /^visitor's (body|content-length|(content|transfer)-encoding)$/,
      },
    ],
  },
  {
    reason: "Workers test for the JSON of an error and its documented status. Only a browser gets the site's page.",
    rows: [
      { exchange: OF_PROGRAM, field: "visitor's content-type", fetch: "application/problem+json" },
      { exchange: OF_PROGRAM, field: "visitor's body", fetch: /"type":"urn:mpreg:problem:/ },
      { exchange: OF_PROGRAM, field: /^visitor's (content-length|cache-control|retry-after)$/ },
      { exchange: /^program meets no cluster/, field: "visitor's status", site: /^503/, fetch: /^404/ },
      { exchange: /^program meets/, field: "visitor's status", site: /^503/, fetch: /^502/ },
    ],
  },
  {
    reason: "No fetch can send a GET with a body, so the client refuses it before an edge has given it an id.",
    rows: [{ exchange: /^method GET with a (chunked )?body/, field: "visitor's x-request-id", fetch: NONE }],
  },
  {
    reason: "The edge's router drops the body of its own response to HEAD before the runtime has measured it.",
    rows: [{ exchange: "browser meets no cluster for HEAD", field: "visitor's content-length", fetch: NONE }],
  },
  {
    reason: "mpreg.fetch removes what belongs to the endpoint from a response, as documented. A site changes less.",
    rows: [
      { exchange: "answer with a cookie for the endpoint's host", field: "visitor's set-cookie", fetch: "a=1" },
      {
        exchange: "answer with a cookie for the endpoint's path",
        field: "visitor's set-cookie",
        fetch: "a=1; Path=/a",
      },
      {
        exchange: /^redirect from an endpoint with a path to (\/base|http:..SHOWN\/base|http:..OWN)\/a$/,
        field: "visitor's location",
        fetch: "https://based.shop.example/a",
      },
      { field: "visitor's alt-svc", fetch: NONE },
      { exchange: "answer with headers of one hop", field: "visitor's x-private", fetch: NONE },
    ],
  },
  {
    reason: "An application builds URLs from Host. A site can send its own, but mpreg.fetch always names the endpoint.",
    rows: [
      {
        exchange: "link to the next page",
        fetch: '<https://plain.shop.example/a?page=2>; rel="next", <https://other.example/>; rel=help',
      },
      { exchange: "link to a token", fetch: 'Bearer realm="https://plain.shop.example/v2/token",service="registry"' },
      { exchange: "link to the content", fetch: "https://plain.shop.example/a" },
      { exchange: "link for a refresh", fetch: "0; URL=https://plain.shop.example/a" },
    ],
  },
  {
    reason:
      "Only a region's script has the entrypoint that can read a Location which is not UTF-8. A site leaves it as it is.",
    rows: [{ exchange: /café(, again)?$/, field: "visitor's location", fetch: /\.shop\.example\/caf%E9$/ }],
  },
  {
    reason:
      "A visitor's Connection must not remove a header that the Worker has set, and the client cannot tell them apart.",
    rows: [{ exchange: /^headers /, field: "copy's x-private", site: NONE }],
  },
  {
    reason: "Anybody may call /proxy, so a service's request_headers need public: true.",
    rows: [{ exchange: "headers of a service that is not public", field: "copy's x-secret", fetch: NONE }],
  },
  {
    reason: "Only a declaration gives a service secrets, limits and an affinity cookie.",
    rows: [
      { way: UNDECLARED, exchange: "method TRACE to a service with secrets" },
      { way: UNDECLARED, exchange: "headers with a forged secret", field: /^copy's x.secret$/ },
      { way: UNDECLARED, exchange: "upload beyond the declared limit" },
      { way: UNDECLARED, exchange: "failover after the declared timeout" },
      { way: UNDECLARED, exchange: /^answer with affinity/, field: "visitor's set-cookie", fetch: NONE },
    ],
  },
  {
    reason: "Hubs know no host of a service without a site. They check it with fetch, and a site's host with a socket.",
    rows: [
      { exchange: "check", field: /^copy's (host|x-forwarded-host)$/, site: "plain.shop.example" },
      { exchange: "check", field: /^copy's (accept-encoding|connection|pragma)$/ },
    ],
  },
];
