export { type Deployment, readDeployment } from "./deployment.ts";
export { DeploymentError, type Env } from "./env.ts";
export { loadParser, loadParserFor } from "./federation.ts";
export type { HubMethods, Redemption } from "./hub-methods.ts";
export { hubObject } from "./hub-objects.ts";
export { reachOf } from "./reach.ts";
