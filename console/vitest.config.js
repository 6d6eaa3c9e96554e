import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [{ name: "fluent", transform: (text, id) => (id.endsWith(".ftl") ? `export default ${JSON.stringify(text)};` : null) }],
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  test: { environment: "happy-dom", globals: true, pool: "threads" },
});
