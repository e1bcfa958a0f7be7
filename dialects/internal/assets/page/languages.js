// The whole catalogue, for tests under Node.js. Browsers get a page's part of it from the server instead; see texts.go.

import { readFileSync, readdirSync } from "node:fs";

const folder = new URL("../../../../bridge/catalog/languages/", import.meta.url);

/** @type {Record<string, Record<string, string | Record<string, string> | undefined>>} texts by language and key */
const languages = {};
for (const name of readdirSync(folder)) languages[name.replace(".json", "")] = JSON.parse(readFileSync(new URL(name, folder), "utf8"));

export default languages;
