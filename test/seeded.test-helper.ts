/** Makes property tests repeatable. `SEED=7 npm test` tries other inputs. */
import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) });
