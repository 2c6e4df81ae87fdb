/** Entry point of the site Worker. */
import { siteWorker } from "./worker.ts";

const { fetch, scheduled } = siteWorker();

export default { fetch, scheduled };
