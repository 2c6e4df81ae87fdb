export {
  getCluster,
  getRegistryStatus,
  listClusters,
  registerCluster,
  registryRoutes,
  removeCluster,
  sendHeartbeat,
} from "./operations.ts";
export { maintenanceSchema, registeredSchema, windowSchema } from "./schemas.ts";
