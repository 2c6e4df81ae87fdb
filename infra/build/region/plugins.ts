/** The steps that keep work out of a new isolate's first request, beyond splitting the script. */
import { basename } from "node:path";
import { transform } from "esbuild";
import type { Plugin } from "rolldown";
import { AIRPORTS } from "../../../hub-core/base/config/places/world-airports.ts";
import { BUNDLED_MODULE } from "../../base/layout.ts";

/** An upload replaces this module, so it must not be merged with others. */
export const bundledApart: Plugin = {
  name: "bundled-apart",
  resolveId: {
    filter: { id: /^\.\/bundled\.ts$/ },
    handler: () => ({ id: `./${basename(BUNDLED_MODULE)}`, external: "absolute" }),
  },
};

/** Moves the packed blocks of `world.ts` into a text module, which the runtime does not parse. */
export const citiesAsText: Plugin = {
  name: "cities-as-text",
  resolveId: { filter: { id: /^\.\/cities\.txt$/ }, handler: (id) => ({ id, external: "absolute" }) },
  transform: {
    filter: { id: /places[\\/]world\.ts$/ },
    handler(code) {
      let source = "";
      const sliced = code.replace(/\(\) => "(.*)"/g, (_, block: string) => {
        source += block;
        return `() => packed.slice(${source.length - block.length}, ${source.length})`;
      });
      this.emitFile({ type: "asset", fileName: "modules/cities.txt", source });
      return { code: `import packed from "./cities.txt";${sliced}`, map: null };
    },
  },
};

/** The same for the list of airports. */
export const airportsAsText: Plugin = {
  name: "airports-as-text",
  resolveId: { filter: { id: /^\.\/airports\.txt$/ }, handler: (id) => ({ id, external: "absolute" }) },
  transform: {
    filter: { id: /places[\\/]world-airports\.ts$/ },
    handler() {
      this.emitFile({ type: "asset", fileName: "modules/airports.txt", source: AIRPORTS });
      return { code: 'export { default as AIRPORTS } from "./airports.txt";', map: null };
    },
  },
};

const DESCRIPTION = /(?<=\bmeaning:\s+|\.describe\(\s*)"(?:[^"\\]|\\.)*"/g;

/** Only the reference and editors show the descriptions of a federation file's keys. Padding keeps the source map valid. */
export const withoutDescriptions: Plugin = {
  name: "without-descriptions",
  transform: {
    filter: { id: /hub-core[\\/]base[\\/]config[\\/][\w-]+\.ts$/ },
    handler: (code) => ({ code: code.replace(DESCRIPTION, (text) => '""'.padEnd(text.length)), map: null }),
  },
};

const FFLATE = ["deflateSync", "inflateSync", "strFromU8", "strToU8"];
const SEMVER = "semver/classes/range.js";
/** Takes the place of each library. An id that begins with a null character is a plugin's own module. */
const WRAPPERS: Readonly<Record<string, string>> = {
  "\0fflate": FFLATE.map((name) => `export const ${name} = (...args) => require("\\0used").${name}(...args);`).join(""),
  // `require` of the whole library would keep all its exports.
  "\0used": `export { ${FFLATE} } from "fflate";`,
  "\0ipaddr.js": 'export default new Proxy({}, { get: (_, name) => require("ipaddr.js")[name] });',
  [`\0${SEMVER}`]: `export default function (text) { return new (require("${SEMVER}"))(text); }`,
};

/**
 * Evaluates fflate, ipaddr.js and semver at their first call, because they build tables when they are imported. The core is
 * synchronous and cannot use `import()`, but rolldown defers a module that is named in `require`.
 */
export const librariesOnFirstUse: Plugin = {
  name: "libraries-on-first-use",
  resolveId: {
    filter: { id: /^(fflate|ipaddr|semver|\W+used$)/ },
    handler: (id, importer) => [importer?.startsWith("\0") ? id : `\0${id}`].find((own) => own in WRAPPERS),
  },
  load: {
    filter: { id: /^\W(fflate|ipaddr|semver|used)|semver.internal.debug\.js$/ },
    // semver's logger reads `process`, and the runtime then loads its support for Node.
    handler: (id) => (id.endsWith("debug.js") ? "module.exports = () => {};" : WRAPPERS[id]),
  },
};

/** rolldown's own minifier writes strings as template literals, which V8 scans more slowly. */
export const minified: Plugin = {
  name: "minified",
  renderChunk: (code) =>
    transform(code, { format: "esm", target: "es2024", minify: true, sourcemap: true, legalComments: "eof" }),
};
