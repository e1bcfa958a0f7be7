import js from "@eslint/js";
import globals from "globals";

import { exempt, foreign, tests } from "./files.mjs";

const pages = ["**/page/**"];

// Safari 16.0 has the syntax of ES2022 except for these. safari.mjs checks the APIs.
const missingInSafari = [
  { selector: "StaticBlock", message: "Safari 16 lacks static blocks." },
  { selector: "Literal[regex.pattern=/\\(\\?<[=!]/]", message: "Safari 16 lacks lookbehind assertions." },
];

export default [
  { ignores: [...foreign, ...exempt] },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", "no-eval": "error", "no-implied-eval": "error" } },
  { ignores: pages, languageOptions: { globals: globals.node } },
  { files: [...pages, ...tests], languageOptions: { globals: globals.browser } },
  { files: pages, languageOptions: { ecmaVersion: 2022 }, rules: { "no-restricted-syntax": ["error", ...missingInSafari] } },
];
