// Bundles `app/` into `dist/`, which is committed and embedded in the binary.

import { build } from "esbuild";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, join, relative } from "node:path";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const without = async (/** @type {string} */ path, /** @type {RegExp} */ pattern) => (await readFile(path, "utf8")).replace(pattern, "");
const fluent = (/** @type {string} */ path) => without(path, /^#.*\n/gm);

const hash = (/** @type {string | Uint8Array} */ bytes) => createHash("sha256").update(bytes).digest("hex").slice(0, 32);

/** The Chinese files that stay in the bundles, because the customer's page is one script. So do the workforce pages' own. */
const CHAT_FILES = ["chat.ftl", "transcript.ftl"];
const isMoved = (/** @type {string} */ path) => /l10n.zh.(?!workforce)[\w-]+\.ftl$/.test(path) && !CHAT_FILES.includes(basename(path));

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
const options = {
  absWorkingDir: here,
  bundle: true,
  minify: true,
  format: "iife",
  target: ["es2022", "chrome114", "firefox125", "safari17"],
  charset: "utf8",
  legalComments: "none",
  outdir: "dist",
  metafile: true,
  write: false,
};

/**
 * Bundles `app/workforce` as a function of the modules that it borrows from the workplace, so that a page has one Preact, one
 * language and one session. Returns the plugin that gives `app/shell/workforce.tsx` those modules and the function's version.
 */
async function buildWorkforce() {
  const borrowed = new Set();
  /** @type {import("esbuild").Plugin} */
  const borrow = {
    name: "borrow",
    setup(bundler) {
      function outside(/** @type {string} */ path) {
        borrowed.add(path);
        return { path, namespace: "borrowed" };
      }
      bundler.onResolve({ filter: /^(preact($|\/)|@preact\/)/ }, ({ path }) => outside(path));
      bundler.onResolve({ filter: /^\.\.\// }, ({ path, resolveDir }) => {
        const target = relative(here, join(resolveDir, path)).replaceAll("\\", "/");
        return /^app\/(?!workforce)[^.]+$/.test(target) ? outside(`./${target}`) : undefined;
      });
      bundler.onLoad({ filter: /./, namespace: "borrowed" }, ({ path }) => ({ contents: `module.exports = tidegateModules[${JSON.stringify(path)}];` }));
    },
  };
  const entryPoints = { workforce: "app/workforce/index.tsx" };
  const { metafile, outputFiles } = await build({ ...options, entryPoints, globalName: "pages", plugins: [borrow, trim] });
  const script = outputFiles.find(({ path }) => path.endsWith(".js"));
  const version = hash(script.text);
  script.contents = Buffer.from(`globalThis.tidegateWorkforce={"${version}":tidegateModules=>{${script.text}return pages.default}};\n`);

  const paths = [...borrowed].sort().map((path) => JSON.stringify(path));
  const contents = `${paths.map((path, at) => `import * as m${at} from ${path};`).join("")}
    export const version = "${version}", modules = {${paths.map((path, at) => `${path}: m${at}`)}};`;
  /** @type {import("esbuild").Plugin} */
  const lend = {
    name: "lend",
    setup(bundler) {
      bundler.onResolve({ filter: /^workforce:/ }, ({ path }) => ({ path, namespace: "workforce" }));
      bundler.onLoad({ filter: /./, namespace: "workforce" }, () => ({ contents, resolveDir: here }));
    },
  };
  return { lend, files: outputFiles, inputs: Object.keys(metafile.inputs) };
}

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
    const tag = hash(await readFile(`${here}dist/${name}`));
    html = html.replace(link, `console/${name}?v=${tag}"`);
  }
  await writeFile(`${here}dist/${page}`, html);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { lend, files, inputs } = await buildWorkforce();
  const entryPoints = { app: "app/main.tsx", zh: "chinese:files", chat: "app/chat/main.tsx", widget: "app/widget/main.ts" };
  const { metafile, outputFiles } = await build({ ...options, entryPoints, plugins: [lend, chinese, trim] });
  const missing = Object.keys(metafile.outputs["dist/chat.js"].inputs).filter(isMoved);
  if (missing.length) throw new Error(`The chat needs ${missing}: add it to CHAT_FILES`);
  await rm(`${here}dist`, { recursive: true, force: true });
  await cp(`${here}static`, `${here}dist`, { recursive: true });
  for (const { path, contents } of [...files, ...outputFiles]) await writeFile(path, contents);
  await linkVersions("chat.html");
  await writeFile(`${here}dist/licences.txt`, await licences([...inputs, ...Object.keys(metafile.inputs)]));
}
