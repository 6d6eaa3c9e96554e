import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [{ name: "fluent", transform: (text, id) => (id.endsWith(".ftl") ? `export default ${JSON.stringify(text)};` : null) }],
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  // Each file gets a context of its own, but the DOM library is loaded once. The time limits guard against hangs.
  test: { environment: "happy-dom", globals: true, pool: "vmThreads", testTimeout: 600_000, hookTimeout: 600_000 },
});
