import js from "@eslint/js";
import typescript from "typescript-eslint";

export default [{ ignores: ["dist", "app/api/schema.d.ts"] }, js.configs.recommended, ...typescript.configs.recommended];
