// Linux distributions ship older versions of Node, on which npm installs the packages with only a warning.
import { versions } from "node:process";

const { node } = versions;
if (Number.parseInt(node, 10) < 26) {
  console.error(`mpreg needs Node 26 or later, and this is ${node}. Install a newer one from https://nodejs.org`);
  process.exit(1);
}
