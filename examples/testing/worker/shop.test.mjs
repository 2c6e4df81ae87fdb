import { env, exports } from "cloudflare:workers";
import { connect } from "mpreg/worker";
import { beforeEach, expect, onTestFinished, test } from "vitest";

const federation = env.FEDERATION;
const admin = connect({ binding: federation });
const visit = async () => (await exports.default.fetch("http://shop.test/")).text();

beforeEach(() => federation.ready());

test("the shop shows its banner while Europe is down", async () => {
  await admin.state.put("shop/banner", "Sale");
  await federation.killRegion("eu-west");
  onTestFinished(() => federation.startRegion("eu-west"));

  await expect.poll(visit).toBe("Sale");
});

test("the shop shows a new banner while Europe is cut off", async () => {
  await federation.cutRegion("eu-west");
  onTestFinished(() => federation.healRegion("eu-west"));
  await expect.poll(() => admin.state.put("shop/banner", "Last day")).toBeDefined();

  await expect.poll(visit).toBe("Last day");
});
