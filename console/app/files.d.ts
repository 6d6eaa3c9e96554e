declare module "*.ftl" {
  const text: string;
  export default text;
}
declare module "*.css";
/** Made by `build.mjs`: the modules that `workforce.js` borrows, and its version. */
declare module "workforce:link" {
  export const modules: object;
  export const version: string;
}
