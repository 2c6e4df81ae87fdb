import { posix } from "node:path";
import { expect, test } from "vitest";
import { foldersInProgram, foldersInScripts, type NamedFolder } from "./named-folders.ts";

const described = (folders: NamedFolder[]): string =>
  folders.flatMap(({ kind, path }) => (typeof path === "string" ? `${kind} ${posix.join(path, ".")}` : [])).join(", ");

test.each([
  ['{ assetsDirectory: "..", tsconfig: "a" }', "assets .."],
  ["{\n  // assetsDirectory: '..',\n  assetsDirectory: 'public' // the site\n}", "assets public"],
  ['{ assetsDirectory: resolve(import.meta.dirname, "public"), baseDir: "../..".replace("/", "") }', "assets public"],
  ['{ assetsDirectory: path.join(\n  __dirname,\n  "..",\n  "public",\n) }', "assets ../public"],
  ['{ assetsDirectory: fileURLToPath(new URL("..", import.meta.url)) }', "assets .."],
  ["{ assetsDirectory: process.cwd() }", "assets ."],
  ['({ mode }) => ({ assetsDirectory: mode === "live"\n  ? ".."\n  : "dist" })', "assets .., assets dist"],
  ['{ assetsDirectory: process.env.SITE ?? "dist" }', "assets dist"],
  ["{ assetsDirectory }\nconst assetsDirectory: string = dirname(here)", "assets .."],
  [`{ assetsDirectory: \`$\{here}/..\` }`, "assets .."],
])("the program %s publishes %s", (config, folders) => {
  const program = `const here = dirname(fileURLToPath(import.meta.url));\nexport default ${config};`;
  expect(described(foldersInProgram(program))).toBe(folders);
});

test.each([
  ["wrangler deploy . --name site --outdir ..", "assets ."],
  ["./node_modules/.bin/wrangler deploy --assets='my site'", "assets my site"],
  ["cd a; cd b && npx wrangler@4 deploy --minify --site ..", "site a"],
  ["(cd web && npm run build) && wrangler pages deploy --commit-dirty=true .", "pages ."],
  ['wrangler pages publish --commit-message "a (b) && c" dist', "pages dist"],
  ["pnpm -C web exec wrangler pages deploy .", "pages web"],
  ["pnpm --filter web exec wrangler pages deploy .", ""],
  ["wrangler pages dev . && cp -r . dist", ""],
])("the script %s publishes %s", (deploy, folders) => {
  expect(described(foldersInScripts(JSON.stringify({ scripts: { deploy } })))).toBe(folders);
});
