// Types of the vendored modules, which are served beside the pages.
declare module "*/htm-preact.js" {
  export function html(strings: TemplateStringsArray, ...values: unknown[]): unknown;
}
