// Bundles `app/` into `dist/`, which is committed and embedded in the binary.

import { build } from "esbuild";
import { createHash } from "node:crypto";
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const without = async (/** @type {string} */ path, /** @type {RegExp} */ pattern) => (await readFile(path, "utf8")).replace(pattern, "");
const fluent = (/** @type {string} */ path) => without(path, /^#.*\n/gm);

/** The Chinese files that stay in the bundles, because the customer's page is one script. */
const CHAT_FILES = ["chat.ftl", "transcript.ftl"];
const isMoved = (/** @type {string} */ path) => /l10n.zh.[\w-]+\.ftl$/.test(path) && !CHAT_FILES.includes(basename(path));

/**
 * Moves the other Chinese files to `zh.js`, and leaves their names. `app/lib/language.ts` loads it when it is needed.
 * @type {import("esbuild").Plugin}
 */
const chinese = {
  name: "chinese",
  setup(bundler) {
    bundler.onResolve({ filter: /^chinese:/ }, ({ path }) => ({ path, namespace: "chinese" }));
    bundler.onLoad({ filter: /./, namespace: "chinese" }, async () => {
      const paths = (await readdir(`${here}l10n/zh`)).sort().map((name) => `${here}l10n/zh/${name}`).filter(isMoved);
      const files = await Promise.all(paths.map(async (path) => [`@${basename(path)}`, await fluent(path)]));
      return { contents: `globalThis.tidegateChinese = ${JSON.stringify(Object.fromEntries(files))};` };
    });
    bundler.onLoad({ filter: /\.ftl$/ }, ({ path }) => (isMoved(path) ? { loader: "text", contents: `@${basename(path)}` } : undefined));
  },
};

/**
 * Leaves out what no page reads: the comments of Fluent files, and the random keys of an icon's shapes, which do not compress.
 * @type {import("esbuild").Plugin}
 */
const trim = {
  name: "trim",
  setup(bundler) {
    bundler.onLoad({ filter: /\.ftl$/ }, async ({ path }) => ({ loader: "text", contents: await fluent(path) }));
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
  plugins: [chinese, trim],
  entryPoints: { app: "app/main.tsx", zh: "chinese:files", chat: "app/chat/main.tsx", widget: "app/widget/main.ts" },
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

/** Names each file that a page links to by its entity tag, under which the node lets browsers keep it. */
async function linkVersions(/** @type {string} */ page) {
  let html = await readFile(`${here}dist/${page}`, "utf8");
  for (const [link, name] of html.matchAll(/console\/([\w.]+)"/g)) {
    const tag = createHash("sha256").update(await readFile(`${here}dist/${name}`)).digest("hex").slice(0, 32);
    html = html.replace(link, `console/${name}?v=${tag}"`);
  }
  await writeFile(`${here}dist/${page}`, html);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await rm(`${here}dist`, { recursive: true, force: true });
  await cp(`${here}static`, `${here}dist`, { recursive: true });
  const { metafile } = await build({ ...options, outdir: "dist", metafile: true });
  const missing = Object.keys(metafile.outputs["dist/chat.js"].inputs).filter(isMoved);
  if (missing.length) throw new Error(`The chat needs ${missing}: add it to CHAT_FILES`);
  await linkVersions("chat.html");
  await writeFile(`${here}dist/licences.txt`, await licences(Object.keys(metafile.inputs)));
}
