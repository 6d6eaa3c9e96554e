import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [{ name: "fluent", transform: (text, id) => (id.endsWith(".ftl") ? `export default ${JSON.stringify(text)};` : null) }],
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  // A VM context isolates each file without loading the DOM library again.
  // The time limits guard against hangs. They do not measure speed.
  test: { environment: "happy-dom", globals: true, pool: "vmThreads", testTimeout: 600_000, hookTimeout: 600_000 },
});
