// Reads the catalogue in the browser's language. The server replaces both imports of languages.js; see texts.go.

import languages from "./languages.js";

/** @typedef {keyof typeof import("../../../../bridge/catalog/languages/en.json")} FullKey */

/**
 * @template {string} Prefix
 * @template [K=FullKey]
 * @typedef {K extends `${Prefix}${infer Rest}` ? Rest : never} Key the keys that have a prefix, without it
 */

/** @typedef {{kind?: string, args?: Record<string, Notice>, items?: Notice[], text?: string}} Notice see bridge.Notice */

const placeholder = /\{\{\.(\w+)\}\}/g;

/** @param {string} tag */
const codeOf = (tag) => tag.toLowerCase().split("-")[0];

/** @param {readonly string[]} preferred a tag may have a suffix that Intl rejects, as in en-US@posix */
const pickLocale = (preferred) => preferred.map((tag) => tag.replace(/[^a-z\d-].*/i, "")).find((tag) => Object.hasOwn(languages, codeOf(tag))) ?? "en";

/**
 * Returns the first language of a list that the page has texts for, or English.
 * @param {readonly string[]} preferred BCP 47 language tags
 */
export const pickLanguage = (preferred) => codeOf(pickLocale(preferred));

/** The first of the browser's language tags that the page has texts for. */
export const locale = pickLocale((globalThis.window?.navigator ?? globalThis.navigator)?.languages ?? []);

export const language = codeOf(locale);

/**
 * @param {string} key
 * @param {unknown} count selects the plural form
 */
function findTemplate(key, count) {
  const code = languages[language][key] ? language : "en", message = languages[code][key];
  if (typeof message === "string") return message;
  return message?.[new Intl.PluralRules(code).select(Number(count))] || message?.other;
}

/**
 * Returns the function that looks up a page's texts. Its values replace the placeholders.
 * @template {string} Prefix
 * @param {Prefix} prefix
 * @returns {(key: Key<Prefix>, values?: Record<string, string | number>) => string}
 */
export function textsOf(prefix) {
  return (key, values = {}) => (findTemplate(prefix + key, values.count) ?? key).replace(placeholder, (_, name) => String(values[name]));
}

/** Loads the texts for formatNotice, which the first view of a page does not need. It never rejects. */
export async function loadServerTexts() {
  try {
    const loaded = (await import("./languages.js")).default;
    for (const code of [language, "en"]) Object.assign(languages[code], loaded[code]);
  } catch {
    // The server also sends each notice in English.
  }
}

/**
 * @param {Notice} [part]
 * @returns {string | undefined}
 */
function formatPart(part) {
  if (!part) return undefined;
  return part.kind ? formatNotice(part) ?? part.text : part.text ?? "";
}

/**
 * Returns the text of a notice or a refusal, or undefined if its kind is missing or unknown.
 * @param {Notice} [notice]
 * @returns {string | undefined}
 */
export function formatNotice(notice) {
  const { kind = "", args = {}, items, text } = notice ?? {};
  const template = findTemplate(kind, args.count?.text);
  if (template === undefined) return undefined;
  if (text && language === "en") return text;
  // The result of split alternates text and the names of placeholders.
  const parts = items?.map(formatPart) ?? template.split(placeholder).map((piece, i) => i % 2 ? formatPart(args[piece]) : piece);
  return parts.includes(undefined) ? undefined : parts.join(items ? template : "");
}
