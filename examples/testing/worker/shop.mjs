import { env } from "cloudflare:workers";
import { connect } from "mpreg/worker";

const mpreg = connect({ binding: [env.MPREG, env.MPREG_US] });

export default {
  async fetch() {
    const banner = await mpreg.state.get("shop/banner");
    return new Response(banner?.value ?? "Welcome");
  },
};
