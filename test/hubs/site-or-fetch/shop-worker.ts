/** The README's Worker, for many services. The first label of the host names the kind of service, and the query may add headers. */
import { connect } from "../../../client/worker.ts";

interface ShopEnv {
  readonly WAY: string;
  readonly MPREG?: Fetcher;
  readonly EDGE: string;
  readonly TOKEN: string;
}

export default {
  fetch(request, { WAY, MPREG, EDGE, TOKEN }) {
    const mpreg = connect(MPREG ? { binding: MPREG } : { edges: [EDGE], token: TOKEN });
    const { hostname, searchParams } = new URL(request.url);
    const headers = [...searchParams].filter(([name]) => name.startsWith("x-mpreg-"));
    return mpreg.fetch(`${WAY}-${hostname.split(".")[0]}`, request, { headers });
  },
} satisfies ExportedHandler<ShopEnv>;
