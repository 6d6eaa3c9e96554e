// Bundles `app/` into `dist/`, which is committed and embedded in the binary.

import { build } from "esbuild";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, relative } from "node:path";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const without = async (/** @type {string} */ path, /** @type {RegExp} */ pattern) => (await readFile(path, "utf8")).replace(pattern, "");
const fluent = (/** @type {string} */ path) => without(path, /^#.*\n/gm);

const hash = (/** @type {string | Uint8Array} */ bytes) => createHash("sha256").update(bytes).digest("hex").slice(0, 32);

/** The Chinese files that stay in the bundles, because the customer's page is one script. So do the workforce pages' own. */
const CHAT_FILES = ["chat.ftl", "transcript.ftl", "video.ftl"];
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

/** Icons and texts hold no state, so each bundle may have its own copy. */
const isStateless = (/** @type {string} */ path) => /node_modules\/lucide-preact\/|\.(ftl|css)$/.test(path);

/**
 * Provides the module `link:<name>`.
 * @returns {import("esbuild").Plugin}
 */
const link = (/** @type {string} */ name, /** @type {string} */ contents) => ({
  name: "link",
  setup(bundler) {
    bundler.onResolve({ filter: new RegExp(`^link:${name}$`) }, () => ({ path: "link", namespace: name }));
    bundler.onLoad({ filter: /./, namespace: name }, () => ({ contents, resolveDir: here }));
  },
});

/**
 * Bundles `app/<name>` as a function of the modules that it borrows from the workplace, so that a page has one Preact, one
 * language and one session. `lend` is the plugin that gives the shell those modules and the function's version.
 */
async function buildSection(/** @type {string} */ name, /** @type {(path: string) => boolean} */ isBorrowed, loader = {}) {
  const borrowed = new Set();
  /** @type {import("esbuild").Plugin} */
  const borrow = {
    name: "borrow",
    setup(bundler) {
      bundler.onResolve({ filter: /./ }, async ({ path, kind, resolveDir, pluginData }) => {
        // `resolve` calls this again. The thousands of icons need no second look.
        if (pluginData || (path.startsWith(".") && resolveDir.includes("lucide-preact"))) return undefined;
        const found = await bundler.resolve(path, { kind, resolveDir, pluginData: true });
        const target = relative(here, found.path).replaceAll("\\", "/");
        if (!found.path || isStateless(target) || !isBorrowed(target)) return undefined;
        const key = path.startsWith(".") ? `./${target.replace(/(\/index)?\.tsx?$/, "")}` : path;
        borrowed.add(key);
        return { path: key, namespace: "borrowed" };
      });
      bundler.onLoad({ filter: /./, namespace: "borrowed" }, ({ path }) => ({ contents: `module.exports = tidegateModules[${JSON.stringify(path)}];` }));
    },
  };
  const entryPoints = { [name]: `app/${name}/index.tsx` };
  const { metafile, outputFiles } = await build({ ...options, entryPoints, loader, globalName: "pages", plugins: [borrow, chinese, trim] });
  const script = outputFiles.find(({ path }) => path.endsWith(".js"));
  const version = hash(script.text);
  script.contents = Buffer.from(`(globalThis.tidegateSections??={})["${version}"]=tidegateModules=>{${script.text}return pages.default};\n`);

  const paths = [...borrowed].sort().map((path) => JSON.stringify(path));
  const lend = link(name, `${paths.map((path, at) => `import * as m${at} from ${path};`).join("")}
    export const version = "${version}", modules = {${paths.map((path, at) => `${path}: m${at}`)}};`);
  return { lend, files: outputFiles, inputs: Object.keys(metafile.inputs) };
}

/**
 * Bundles the workplace with Settings and Campaigns in it, for two results: its style sheet, and the modules that it must hold
 * because it needs them itself or both sections do.
 * The rules of Settings lie between those of other sections, so a sheet of their own would change the cascade.
 */
async function surveyWorkplace(/** @type {import("esbuild").Plugin} */ workforce) {
  const sections = ["settings", "campaigns"].map((name) => link(name, `export { default as modules } from "./app/${name}"; export const version = "";`));
  const { metafile, outputFiles } = await build({ ...options, entryPoints: { app: "app/main.tsx" }, plugins: [workforce, ...sections, chinese, trim] });
  const [needed, settings, campaigns] = ["app/main.tsx", "app/settings/index.tsx", "app/campaigns/index.tsx"].map((entry) => {
    const reached = new Set([entry]);
    for (const path of reached) {
      if (!["settings:link", "campaigns:link"].includes(path)) for (const one of metafile.inputs[path]?.imports ?? []) reached.add(one.path);
    }
    return reached;
  });
  for (const path of settings) if (campaigns.has(path)) needed.add(path);
  return { needed, style: outputFiles.find(({ path }) => path.endsWith(".css")) };
}

/** Fails if two scripts of one page hold the same module, because each copy would have its own state. */
function checkDisjoint(/** @type {string[][]} */ ...scripts) {
  const paths = scripts.flat().filter((path) => !isStateless(path) && !path.startsWith("borrowed:"));
  const twice = paths.filter((path, at) => paths.indexOf(path) !== at);
  if (twice.length) throw new Error(`Two bundles hold ${twice.join(", ")}: borrow it from the workplace`);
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
  for (const [address, name] of html.matchAll(/console\/([\w.]+)"/g)) {
    const tag = hash(await readFile(`${here}dist/${name}`));
    html = html.replace(address, `console/${name}?v=${tag}"`);
  }
  await writeFile(`${here}dist/${page}`, html);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const workforce = await buildSection("workforce", (path) => /^app\/(?!workforce\/)|node_modules\/@?preact\//.test(path));
  const { needed, style } = await surveyWorkplace(workforce.lend);
  const settings = await buildSection("settings", (path) => needed.has(path), { ".css": "empty" });
  const campaigns = await buildSection("campaigns", (path) => needed.has(path), { ".css": "empty" });
  const entryPoints = { app: "app/main.tsx", zh: "chinese:files", chat: "app/chat/main.tsx", widget: "app/widget/main.ts" };
  const { metafile, outputFiles } = await build({ ...options, entryPoints, plugins: [workforce.lend, settings.lend, campaigns.lend, chinese, trim] });
  // A module, because the decoder reads `import.meta`. It holds no state of the page.
  const amr = await build({ ...options, entryPoints: { amr: "app/transcript/amr.ts" }, format: "esm" });
  checkDisjoint(Object.keys(metafile.outputs["dist/app.js"].inputs), workforce.inputs, settings.inputs, campaigns.inputs);
  const missing = Object.keys(metafile.outputs["dist/chat.js"].inputs).filter(isMoved);
  if (missing.length) throw new Error(`The chat needs ${missing}: add it to CHAT_FILES`);
  await rm(`${here}dist`, { recursive: true, force: true });
  await cp(`${here}static`, `${here}dist`, { recursive: true });
  const files = [...workforce.files, ...settings.files, ...campaigns.files, ...amr.outputFiles, ...outputFiles.filter(({ path }) => path !== style.path), style];
  for (const { path, contents } of files) await writeFile(path, contents);
  await linkVersions("chat.html");
  await writeFile(`${here}dist/licences.txt`, await licences([...workforce.inputs, ...settings.inputs, ...campaigns.inputs, ...Object.keys({ ...metafile.inputs, ...amr.metafile.inputs })]));
}
