import { expect, test } from "vitest";
import { trialObstacle } from "./order.ts";

test.each([
  [true, false, /2001:db8::1.*AAAA/],
  [true, null, /^null$/],
  [false, true, /^null$/],
  [false, null, /none of these servers/],
])("if the trial gives %s over IPv4 and %s over IPv6, the obstacle is %s", async (four, six, expected) => {
  const obstacle = await trialObstacle(["192.0.2.1", "2001:db8::1"], async (at) => (at.includes(":") ? six : four));
  expect(String(obstacle)).toMatch(expected);
});
