// Selects the JavaScript files that ESLint and the type checker look at.

import { existsSync, readFileSync } from "node:fs";

/** The files of exempt.txt, relative to the repository's root, which is the working directory. */
export const exempt = readFileSync(new URL("exempt.txt", import.meta.url), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

// A stale entry would exempt a new file of the same name.
const missing = exempt.filter((name) => !existsSync(name));
if (missing.length > 0) {
  throw new Error(`exempt.txt lists files that do not exist; remove them: ${missing.join(", ")}`);
}

/** Downloaded and generated files. */
export const foreign = ["**/node_modules/**", "bin/**"];

/** Tests and their helpers. They are linted, but need no types. */
export const tests = ["**/*.test.*", "**/page_test/**", "**/testdata/**", "e2e/browser/**"];
