import { expect, test } from "vitest";
import { parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { mayAskPrivately } from "./private-clusters.ts";

const NODE = "node: { id: h, region: r, hub_tier: global, coordinates: { latitude: 0, longitude: 0 } }";
const LOCAL = 'advertise_url: "http://127.0.0.1:8080"';

test.each([
  ["", true],
  [`network: { listen_host: 0.0.0.0, ${LOCAL} }`, false],
  ["network: { advertise_url: https://edge.example }", false],
  [`network: { listen_host: 0.0.0.0, ${LOCAL} }\nproxy: { private_endpoints: true }`, true],
  ["proxy: { private_endpoints: false }", false],
])("a node with %j goes to private clusters: %s", (more, may) => {
  const parsed = parseNodeFile(`${NODE}\n${more}`, {});
  expect(parsed.ok ? mayAskPrivately(parsed.value) : parsed.errors).toBe(may);
});
