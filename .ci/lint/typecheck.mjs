// Runs tsc --checkJs --strict on the JavaScript files that are neither exempt nor tests, and checkSafari on those of the pages.
//
// The tsc command cannot do this: it also reports errors in the exempt files that a checked file
// imports.

import { fileURLToPath } from "node:url";
import ts from "typescript";

import { exempt, foreign, tests } from "./files.mjs";
import { checkSafari } from "./safari.mjs";

const config = ts.parseJsonConfigFileContent(
  {
    compilerOptions: {
      allowJs: true,
      checkJs: true,
      strict: true,
      noEmit: true,
      target: "es2023",
      module: "preserve",
      moduleDetection: "force",
      lib: ["es2023", "dom", "dom.iterable", "dom.asynciterable"],
      types: ["node"],
      typeRoots: [fileURLToPath(new URL("node_modules/@types", import.meta.url))],
    },
    include: ["**/*", ".ci/**/*"], // a wildcard does not match a name that starts with a dot
    exclude: [...foreign, ...tests, ...exempt].map((pattern) => pattern.replace(/\*\*$/, "**/*")),
  },
  ts.sys,
  process.cwd(),
);

const program = ts.createProgram(config.fileNames, config.options);
const errors = [
  ...config.errors,
  ...program.getOptionsDiagnostics(),
  ...program.getGlobalDiagnostics(),
  ...config.fileNames.flatMap((name) => {
    const file = program.getSourceFile(name);
    const unsupported = file && name.includes("/page/") ? checkSafari(program, file) : [];
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file), ...unsupported];
  }),
];

process.stdout.write(
  ts.formatDiagnostics(errors, {
    getCanonicalFileName: (name) => name,
    getCurrentDirectory: () => process.cwd(),
    getNewLine: () => "\n",
  }),
);
console.log(`type-checked ${config.fileNames.length} JavaScript files: ${errors.length} errors`);
process.exitCode = errors.length > 0 ? 1 : 0;
