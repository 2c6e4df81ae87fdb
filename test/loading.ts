import { join } from "node:path";

/** Vite's module runner translates each module, and makes each use of an import a call of a getter. Node does neither. */
export const LOADED_BY_NODE = { viteModuleRunner: false, nodeLoader: false };

/** Each process would otherwise compile the same sources again. */
export const CACHED = { NODE_COMPILE_CACHE: join(import.meta.dirname, "../node_modules/.cache/mpreg") };
