// Bundles `app/` into `dist/`, which is committed and embedded in the binary.

import { build } from "esbuild";
import { cp, rm } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));

/** @type {import("esbuild").BuildOptions} */
export const options = {
  absWorkingDir: here,
  bundle: true,
  minify: true,
  format: "iife",
  target: ["es2022", "chrome114", "firefox125", "safari17"],
  charset: "utf8",
  legalComments: "none",
  loader: { ".ftl": "text" },
  entryPoints: { app: "app/main.tsx", chat: "app/chat/main.tsx", widget: "app/widget/main.ts" },
};

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await rm(`${here}dist`, { recursive: true, force: true });
  await cp(`${here}static`, `${here}dist`, { recursive: true });
  await build({ ...options, outdir: "dist" });
}
