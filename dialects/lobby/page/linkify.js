// Finds web addresses in a participant's text.

/**
 * Removes the punctuation of the surrounding sentence from the end of an address.
 * @param {string} address
 */
function trimAddress(address) {
  let unmatched = address.split(")").length - address.split("(").length, end = address.length;
  while (/[.,;:!?'»”\]]/.test(address[end - 1]) || address[end - 1] === ")" && unmatched-- > 0) end--;
  return address.slice(0, end);
}

/** @param {string} address */
function parseURL(address) {
  try {
    return new URL(address);
  } catch {
    return null;
  }
}

/**
 * Splits a text into plain parts and links. Only http and https addresses become links, and only if they have no
 * user name, which could disguise the host.
 * @param {string} message
 * @returns {{text: string, href?: string}[]}
 */
export function splitLinks(message) {
  const parts = [];
  let end = 0;
  for (const match of message.matchAll(/\bhttps?:\/\/[^\s<>"\p{Cf}]+/giu)) {
    const address = trimAddress(match[0]), url = parseURL(address);
    if (!url || url.username || url.password) continue;
    parts.push({ text: message.slice(end, match.index) }, { text: address, href: url.href });
    end = match.index + address.length;
  }
  return [...parts, { text: message.slice(end) }].filter((part) => part.text !== "");
}
