// ESLint's recommended rules. The runner installs the packages outside the tree and names them in NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [js.configs.recommended, { languageOptions: { globals: { ...globals.browser, ...globals.node } } }];
