// Bundles `app/` into `dist/`, which is committed and embedded in the binary.

import { build } from "esbuild";
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));

/**
 * Leaves out what no page reads: the comments of Fluent files, and the random keys of an icon's shapes, which do not compress.
 * @type {import("esbuild").Plugin}
 */
const trim = {
  name: "trim",
  setup(bundler) {
    const without = async (/** @type {string} */ path, /** @type {RegExp} */ pattern) => (await readFile(path, "utf8")).replace(pattern, "");
    bundler.onLoad({ filter: /\.ftl$/ }, async ({ path }) => ({ loader: "text", contents: await without(path, /^#.*\n/gm) }));
    bundler.onLoad({ filter: /lucide-preact.dist.esm.icons.[\w-]+\.mjs$/ }, async ({ path }) => ({
      contents: await without(path, /,\s+key: "\w+"|^__iconData\.node;$/gm),
    }));
  },
};

/** @type {import("esbuild").BuildOptions} */
export const options = {
  absWorkingDir: here,
  bundle: true,
  minify: true,
  format: "iife",
  target: ["es2022", "chrome114", "firefox125", "safari17"],
  charset: "utf8",
  legalComments: "none",
  plugins: [trim],
  entryPoints: { app: "app/main.tsx", chat: "app/chat/main.tsx", widget: "app/widget/main.ts" },
};

/** The licences of the libraries in the bundles, which must travel with them. */
async function licences(/** @type {string[]} */ inputs) {
  const names = new Set(inputs.flatMap((path) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? []));
  const texts = [...names].sort().map(async (name) => {
    const directory = `${here}node_modules/${name}`;
    const file = (await readdir(directory)).find((one) => /^licen[cs]e/i.test(one));
    const { version, license } = JSON.parse(await readFile(`${directory}/package.json`, "utf8"));
    if (!["MIT", "ISC", "Apache-2.0"].includes(license)) throw new Error(`${name} has the licence ${license}, which is not on our list`);
    if (!file && license !== "Apache-2.0") throw new Error(`${name} has no licence file`);
    return `${name} ${version} (${license})\n\n${await readFile(file ? `${directory}/${file}` : `${here}LICENSE-APACHE`, "utf8")}`;
  });
  return (await Promise.all(texts)).join(`\n${"-".repeat(80)}\n\n`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await rm(`${here}dist`, { recursive: true, force: true });
  await cp(`${here}static`, `${here}dist`, { recursive: true });
  const { metafile } = await build({ ...options, outdir: "dist", metafile: true });
  await writeFile(`${here}dist/licences.txt`, await licences(Object.keys(metafile.inputs)));
}
