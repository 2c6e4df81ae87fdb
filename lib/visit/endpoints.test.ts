import { expect, test } from "vitest";
import { clusterRecord } from "../../hub-core/catalog/registry/records/records.test-helper.ts";
import type { Reach } from "../proxy/endpoint.ts";
import { Endpoints } from "./endpoints.ts";

test.each([
  ["http://10.0.0.2:3000", true],
  ["tunnel://endpoint-1", true],
  ["https://shop.example.workers.dev", false],
])("a service on loopback and at %s is private: %s", (other, arePrivate) => {
  const clusters = ["http://127.0.0.1:3000", other].map((url) => ({
    owner: "hub",
    vouched: true,
    record: clusterRecord({ endpoints: [{ url, weight: 1 }] }),
  }));
  expect(new Endpoints({ namespace: "default", service: "web" }, clusters, {}, {} as Reach).arePrivate).toBe(
    arePrivate,
  );
});
