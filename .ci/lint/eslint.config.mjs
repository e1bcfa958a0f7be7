import js from "@eslint/js";
import globals from "globals";

import { exempt, foreign, tests } from "./files.mjs";

const pages = ["**/page/**"];

export default [
  { ignores: [...foreign, ...exempt] },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", "no-eval": "error", "no-implied-eval": "error" } },
  { ignores: pages, languageOptions: { globals: globals.node } },
  { files: [...pages, ...tests], languageOptions: { globals: globals.browser } },
];
