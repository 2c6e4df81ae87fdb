import { unitTests } from "../vitest.config.ts";
import { LONG_UNIT_FILES } from "./long-files.ts";

export default unitTests((file) => LONG_UNIT_FILES.includes(file));
