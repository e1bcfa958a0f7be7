// Links that people are sent: those of k3k end with /invite/CODE, others name the room,
// and may name a dialect.

// linked returns what a link says: {dialect, invite} or {dialect, room, key}; null: it is no
// link, or one that leads elsewhere.
export function linked(text) {
  if (!/^https?:\/\//i.test(text.trim())) return null;
  let url;
  try { url = new URL(text.trim()); } catch { return null; }
  const invite = url.searchParams.get("invite") || decode(/\/invite\/([^/]+)\/?$/.exec(url.pathname)?.[1]);
  if (invite) return { dialect: "k3k", invite };
  const room = url.searchParams.get("room");
  const key = new URLSearchParams(url.hash.slice(1)).get("key");
  return room ? { dialect: url.searchParams.get("dialect") || "", room, ...(key && { key }) } : null;
}

function decode(text) {
  try { return decodeURIComponent(text || ""); } catch { return ""; }
}
