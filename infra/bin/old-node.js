// Debian 12 and Ubuntu 24.04 have Node 18, where npm installs the packages with only a warning.
import { versions } from "node:process";

const { node } = versions;
const [major = 0, minor = 0] = node.split(".").map(Number);
if (major < 20 || (major === 20 && minor < 18)) {
  console.error(`mpreg needs Node 20.18.1 or later, and this is ${node}. Install a newer one from https://nodejs.org`);
  process.exit(1);
}
