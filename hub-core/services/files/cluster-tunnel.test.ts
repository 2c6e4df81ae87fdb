import { expect, test } from "vitest";
import { registrationSchema } from "../../catalog/registry/requests/registration-schemas.ts";
import { parseClusterFile } from "./cluster-file.ts";
import { readRegistration } from "./registration-file.ts";

const fileWith = (endpoints: string, service = "{ name: web }"): string =>
  `cluster: { id: web-1, tunnel: true, check: /health, endpoints: [${endpoints}] }\nservices: [${service}]`;
const errorOf = (text: string): string | undefined => {
  const parsed = parseClusterFile(text, {});
  return parsed.ok ? undefined : parsed.errors[0]?.message;
};

test("a tunnelled cluster registers no address and no check, and its agent runs the check", () => {
  const parsed = parseClusterFile(fileWith('"http://10.0.0.5:3000", { url: "https://app.lan/", weight: 2 }'), {});
  if (!parsed.ok) throw new Error(parsed.errors[0]?.message);
  const { registration, tunnel, services } = parsed.value;
  expect(registrationSchema.parse(registration)).toMatchObject({
    endpoints: [{ url: "tunnel://endpoint-1" }, { url: "tunnel://endpoint-2", weight: 2 }],
    ttl_ms: 15_000,
  });
  expect(JSON.stringify(registration)).not.toMatch(/10\.0|app\.lan/);
  expect(tunnel).toEqual(["http://10.0.0.5:3000", "https://app.lan/"]);
  expect(services[0]?.check?.url).toBe("http://10.0.0.5:3000/health");
});

test("a file is refused if its tunnel could not do what it says", () => {
  for (const other of ["tcp://10.0.0.5:5432", "http://10.0.0.5/app", "http://10.0.0.5?a"])
    expect(errorOf(fileWith(`"http://10.0.0.6", "${other}"`))).toContain("a tunnel carries HTTP to a whole server");
  expect(errorOf(fileWith('"http://10.0.0.5"', "{ name: web, health: /up }"))).toContain("remove check");
  expect(readRegistration(fileWith('"http://10.0.0.5"'), {})).toMatchObject({
    errors: [{ message: expect.stringContaining("only an agent can carry a tunnel") }],
  });
});

test("a registration cannot mix a tunnel with addresses, or put an address into its name", () => {
  for (const urls of [["tunnel://endpoint-1", "http://a.example"], ["tunnel://10.0.0.5"], ["tunnel://endpoint-2"]]) {
    const body = { cluster_id: "a", endpoints: urls.map((url) => ({ url })), services: [{ name: "web" }] };
    expect(registrationSchema.safeParse(body).error?.issues).toMatchObject([{ path: ["endpoints"] }]);
  }
});
