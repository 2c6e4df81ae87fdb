/**
 * Node gives up on each but the last address of a name after 250 ms. A machine without IPv6 would then never reach a
 * distant host that has both kinds of address. Importing this file changes that for the whole process.
 */
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";

setDefaultAutoSelectFamilyAttemptTimeout(1_000);
