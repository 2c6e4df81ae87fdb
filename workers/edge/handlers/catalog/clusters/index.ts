export {
  getCluster,
  getRegistryStatus,
  listClusters,
  registerCluster,
  registryRoutes,
  removeCluster,
  sendHeartbeat,
} from "./operations.ts";
export { maintenanceSchema, registeredSchema } from "./schemas.ts";
