import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddresses } from "../home/page/addresslist.js";

const A = "ann@example.org", B = "b.o'neil+x@mail.example.org";

test("lists from mail programs and spreadsheets yield their addresses", () => {
  for (const list of [
    `${A}, ${B}`, `${A} ${B}.`, `${A};\r\n\r\n${B};`, `${A}，${B}`, `\ufeff${A}\u00a0\u202a${B}\u202c`, `ANN@example.org, ${B}, ${A}`,
    `"Lee, Ann" <${A}>, Ben O'Neil <${B}>`, `Lee, Ann (Sales, EU) <${A}>; O'Neil, Ben <${B}>`, `To: Ann <${A}>,\n\tBen\n <${B}>`,
    `'${A}'; '${B}'`, `"old@example.org" <${A}>; ${B}<mailto:${B}>`, `Ann [mailto:${A}]; mailto:${B}?subject=Hi`, `Lee, Ann (${A}); ${B} (Ben)`,
    `Email\n${A}\n${B}\n`, `Guests\n\nName\tEmail\tTeam\nAnn Lee\t${A}\t\n\t\t\nBen\t${B}\t"Sales\nEU"`, `Ann\t${A}\t${B}`,
    `Name;E-Mail\nLee, Ann;${A}\nBen;${B}`, `"Lee, Ann","${A}"\n"Ben","${B}"`, `- ${A}\n- ${B}`,
  ]) {
    const { addresses, invalid } = parseAddresses(list);
    assert.deepEqual([addresses, invalid], [[A, B], undefined], list);
  }
  assert.deepEqual(parseAddresses(" \n"), { addresses: [], headings: [], invalid: undefined });
});

test("an entry without a valid address is named, and not dropped", () => {
  for (const [list, want] of [
    ["ben", "ben"], [`${A}, ben`, "ben"], [`Ben O'Neil; Ann <${A}>`, "Ben O'Neil"], [`ben.example.org\n${A}`, "ben.example.org"],
    [`ben.example.org, Ann <${A}>`, "ben.example.org"], [`${A}, cy.example.org\n${B}`, "cy.example.org"], ["ann @example.org", "@example.org"],
    [A + B, A + B], ["ann@example,org", "org"], [`Ann\t${A}\nBen\t`, "Ben"],
  ]) assert.equal(parseAddresses(list).invalid, want, list);
});
