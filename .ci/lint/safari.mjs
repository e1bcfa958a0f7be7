// Finds the browser APIs in a page's module that Safari 16.0 lacks, on macOS or iOS, according to MDN's data.
//
// A module may use such an API if it tests for it: with `?.` after the name, or with `"name" in object` anywhere in the
// module. Linters without types cannot do this, because they do not know which interface a method belongs to.

import { createRequire } from "node:module";
import { NodeFlags, isIdentifier, isPropertyAccessExpression } from "typescript/ast";
import { DiagnosticCategory } from "typescript/sync";

/** @import { Identifier, Node } from "typescript/ast" */
/** @import { Checker, Diagnostic, Program, Type } from "typescript/sync" */

const OLDEST = 16;

/** @type {import("@mdn/browser-compat-data").CompatData} */
const data = createRequire(import.meta.url)("@mdn/browser-compat-data");
const interfaces = new Map([...Object.entries(data.api), ...Object.entries(data.javascript.builtins)]);

/** @param {any} feature an entry of MDN's data, or undefined */
function isMissing(feature) {
  const support = feature?.__compat?.support;
  /** @param {import("@mdn/browser-compat-data").SimpleSupportStatement} s */
  const covers = (s) => !s.prefix && !s.alternative_name && !s.flags && parseFloat(String(s.version_added).replace("≤", "")) <= OLDEST;
  return !!support && ![support.safari, support.safari_ios].every((statements) => [statements].flat().some(covers));
}

/**
 * Returns MDN's names for a type and its base types.
 * @param {Type} type
 * @returns {string[]}
 */
function listInterfaces(type) {
  if (type.isUnionType() || type.isIntersectionType()) return type.getTypes().flatMap(listInterfaces);
  const name = type.getSymbol()?.name.replace(/^Readonly|Constructor$/, "").replace(/^\w+Iterator$/, "Iterator") ?? "";
  return [name, ...(type.getBaseTypes() ?? []).flatMap(listInterfaces)];
}

/**
 * Returns the entries of MDN's data that a name may refer to.
 * @param {Identifier} node
 * @param {Checker} checker
 */
function findFeatures(node, checker) {
  const { parent, text } = node;
  /** @param {string} owner */
  const memberOf = (owner) => Object(interfaces.get(owner))[text];
  if (!isPropertyAccessExpression(parent) || parent.name !== node) return [interfaces.get(text), memberOf("Window")];
  const type = checker.getApparentType(checker.getTypeAtLocation(parent.expression).getNonNullableType());
  const staticMember = Object(interfaces.get(parent.expression.getText()))[text + "_static"];
  const owners = listInterfaces(type).filter((name) => !isMissing(interfaces.get(name))); // an instance proves that its interface exists
  return [staticMember, ...owners.map(memberOf)];
}

/**
 * @param {Program} program
 * @param {string} fileName
 */
export function checkSafari(program, fileName) {
  const { checker } = program.getProject();
  const file = program.getSourceFile(fileName);
  if (!file) throw new Error(`cannot check ${fileName}: the compiler has not loaded it`);

  /** @type {Identifier[]} */
  const names = [];
  /** @param {Node} node */
  const visit = (node) => {
    node.forEachChild(visit);
    if (!isIdentifier(node) || node.flags & NodeFlags.JSDoc) return; // the tree includes the types of JSDoc comments
    if (!file.text.startsWith("?.", node.end) && !file.text.includes(`"${node.text}" in `)) names.push(node);
  };
  visit(file);

  const symbols = checker.getSymbolAtLocation(names); // one request to the compiler for the whole file
  return names.flatMap(/** @returns {Diagnostic[]} */ (node, i) => {
    const isBuiltIn = symbols[i]?.declarations.some((d) => /\.d\.[cm]?ts$/.test(d.path));
    if (!isBuiltIn || !findFeatures(node, checker).some(isMissing)) return [];
    const text = `Safari ${OLDEST} lacks ${node.text}: test for it with ?. or "${node.text}" in`;
    const pos = node.getStart();
    const startPosition = file.getLineAndCharacterOfPosition(pos);
    return [{ fileName: file.fileName, pos, end: node.end, startPosition, text, category: DiagnosticCategory.Error, code: 0 }];
  });
}
