// Runs tsc --checkJs --strict on the JavaScript files that are neither exempt nor tests, and checkSafari on those of the pages.
//
// The tsc command cannot do this: it also reports errors in the exempt files that a checked file
// imports.

import { fileURLToPath } from "node:url";
import { API, formatDiagnostics } from "typescript/sync";

import { exempt, foreign, tests } from "./files.mjs";
import { checkSafari } from "./safari.mjs";

using api = new API(); // runs the compiler as a child process

const config = api.parseJsonConfigFileContent(
  {
    compilerOptions: {
      allowJs: true,
      checkJs: true,
      strict: true,
      noEmit: true,
      target: "es2023",
      module: "preserve",
      moduleDetection: "force",
      lib: ["es2023", "dom"],
      types: ["node"],
      typeRoots: [fileURLToPath(new URL("node_modules/@types", import.meta.url))],
      // config/deploy/captions.mjs has no packages beside it. Its test uses these.
      paths: { "@livekit/*": [fileURLToPath(new URL("../../e2e/agents/worker/node_modules/@livekit/", import.meta.url)) + "*"] },
    },
    include: ["**/*", ".ci/**/*"], // a wildcard does not match a name that starts with a dot
    exclude: [...foreign, ...tests, ...exempt].map((pattern) => pattern.replace(/\*\*$/, "**/*")),
  },
  { configDirectory: process.cwd() },
);

const program = api.createProgram(config.fileNames, config.options);
const errors = [
  ...config.errors,
  ...program.getProgramDiagnostics(),
  ...program.getGlobalDiagnostics(),
  ...program.getSyntacticDiagnostics(config.fileNames),
  ...program.getSemanticDiagnostics(config.fileNames),
  ...config.fileNames.filter((name) => name.includes("/page/")).flatMap((name) => checkSafari(program, name)),
];

process.stdout.write(formatDiagnostics(errors, program));
console.log(`type-checked ${config.fileNames.length} JavaScript files: ${errors.length} errors`);
process.exitCode = errors.length > 0 ? 1 : 0;
