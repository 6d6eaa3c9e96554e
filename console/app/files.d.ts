declare module "*.ftl" {
  const text: string;
  export default text;
}
declare module "*.css";
/** Made by `build.mjs`: the modules that a section loaded on demand borrows, and its version. */
declare module "link:*" {
  export const modules: object;
  export const version: string;
}
