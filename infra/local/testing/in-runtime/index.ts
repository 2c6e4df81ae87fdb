/** The part of `miniflareFederation` that runs in workerd. It is never deployed. */
export { federationBinding } from "./federation-binding.ts";
export { withFaults } from "./region.ts";
