// Reads lists of mail addresses, as typed, or as pasted from a mail program or a spreadsheet.

const WORD_WITH_AT = /[^\s,;:|<>()[\]"]*@[^\s,;:|<>()[\]"]*/g;
const ADDRESS = /^[^@]+@[^@.]+(\.[^@.]+)*$/;
const CELL = /(?:"[^"]*"|\([^()]*\)|[^,;|\t])+/g;
const MISTYPED = /\w\.[a-z]{2,}\b/i; // a domain without the @

/**
 * Removes invisible characters, and unifies punctuation and line breaks.
 * @param {string} list
 */
const normalize = (list) => list.normalize("NFKC").replace(/\p{Cf}/gu, "").replace(/[“”„«»]/g, '"').replace(/[‘’]/g, "'").replaceAll("、", ",")
  .replace(/\r\n?|[\v\u2028]/g, "\n").replace(/"[^"]*"/g, (quoted) => quoted.replaceAll("\n", " ")).replace(/\n +(?=<)/g, " ");

/**
 * Returns the words of a cell that contain an at sign. A display name may look like another address.
 * @param {string} cell
 */
function findAddresses(cell) {
  const words = cell.replace(/(?:"[^"]*"\s*|[^\s<>]*)<(?=[^<>]*@)/g, " <").match(WORD_WITH_AT) ?? [];
  return words.map((word) => word.replace(/^'+/, "").replace(/(@.*?)(\?.*|['.]+)$/, "$1"));
}

/** @param {string} line */
const splitCells = (line) => line.match(CELL)?.map((cell) => cell.trim()).filter(Boolean) ?? [];

/**
 * Returns the first entry of a list that has no address. The family name in Doe, Jane <jane@example.org> is no entry.
 * @param {string} line
 */
function findStray(line) {
  const isFamilyName = (/** @type {string} */ cell) => !MISTYPED.test(cell) && /^,[^@;<]*[^\s@;<,]\s*[<([]/.test(line.slice(line.indexOf(cell) + cell.length));
  return splitCells(line).find((cell) => !cell.includes("@") && !isFamilyName(cell));
}

/**
 * Reports whether lines are the rows of a table, whose other columns can be ignored.
 * @param {string[]} lines
 */
function isTable(lines) {
  const rows = lines.filter((line) => line.includes("@"));
  if (rows.some((row) => /\S\s*\t\s*\S/.test(row))) return true;
  const unquoted = rows.map((row) => row.replace(/"[^"]*"/g, ""));
  const isSeparator = (/** @type {string} */ s) => unquoted.every((row) => row.includes(s) && row.split(s).length === unquoted[0].split(s).length);
  const sameCount = new Set(rows.map((row) => findAddresses(row).length)).size === 1;
  return lines.length > 1 && sameCount && [",", ";", "|"].some(isSeparator);
}

/**
 * Returns the distinct addresses in a text, and the headings before them. If an entry has no valid address, invalid is that entry.
 * @param {string} list
 * @returns {{addresses: string[], headings: string[], invalid?: string}}
 */
export function parseAddresses(list) {
  const lines = normalize(list).split("\n").filter((line) => /[\p{L}\p{N}@]/u.test(line));
  const start = Math.max(0, lines.findIndex((line) => line.includes("@") || MISTYPED.test(line)));
  const rows = lines.slice(start), all = rows.flatMap(splitCells).flatMap(findAddresses);
  const stray = isTable(lines) ? rows.find((row) => !row.includes("@")) : rows.map(findStray).find(Boolean);
  return {
    addresses: [...new Map(all.map((address) => [address.toLowerCase(), address])).values()],
    headings: lines.slice(0, start).map((line) => splitCells(line).join(" ")),
    invalid: all.find((address) => !ADDRESS.test(address)) ?? stray?.trim(),
  };
}
