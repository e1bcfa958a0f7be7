// Finds the browser APIs in a page's module that Safari 16.0 lacks, on macOS or iOS, according to MDN's data.
//
// A module may use such an API if it tests for it: with `?.` after the name, or with `"name" in object` anywhere in the
// module. Linters without types cannot do this, because they do not know which interface a method belongs to.

import { createRequire } from "node:module";
import ts from "typescript";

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
 * @param {ts.Type} type
 * @returns {string[]}
 */
function listInterfaces(type) {
  if (type.isUnionOrIntersection()) return type.types.flatMap(listInterfaces);
  const name = type.getSymbol()?.name.replace(/^Readonly|Constructor$/, "").replace(/^\w+Iterator$/, "Iterator") ?? "";
  return [name, ...(type.getBaseTypes() ?? []).flatMap(listInterfaces)];
}

/**
 * Returns the entries of MDN's data that a name may refer to.
 * @param {ts.Identifier} node
 * @param {ts.TypeChecker} checker
 */
function findFeatures(node, checker) {
  const { parent, text } = node;
  /** @param {string} owner */
  const memberOf = (owner) => Object(interfaces.get(owner))[text];
  if (!ts.isPropertyAccessExpression(parent) || parent.name !== node) return [interfaces.get(text), memberOf("Window")];
  const type = checker.getApparentType(checker.getTypeAtLocation(parent.expression).getNonNullableType());
  const staticMember = Object(interfaces.get(parent.expression.getText()))[text + "_static"];
  const owners = listInterfaces(type).filter((name) => !isMissing(interfaces.get(name))); // an instance proves that its interface exists
  return [staticMember, ...owners.map(memberOf)];
}

/**
 * @param {ts.Program} program
 * @param {ts.SourceFile} file
 */
export function checkSafari(program, file) {
  const checker = program.getTypeChecker();
  /** @type {ts.Diagnostic[]} */
  const errors = [];
  /** @param {ts.Node} node */
  function visit(node) {
    ts.forEachChild(node, visit);
    if (!ts.isIdentifier(node) || file.text.startsWith("?.", node.end) || file.text.includes(`"${node.text}" in `)) return;
    const isBuiltIn = checker.getSymbolAtLocation(node)?.declarations?.some((d) => d.getSourceFile().isDeclarationFile);
    if (!isBuiltIn || !findFeatures(node, checker).some(isMissing)) return;
    const messageText = `Safari ${OLDEST} lacks ${node.text}: test for it with ?. or "${node.text}" in`;
    errors.push({ file, start: node.getStart(), length: node.getWidth(), messageText, category: ts.DiagnosticCategory.Error, code: 0 });
  }
  visit(file);
  return errors;
}
