// The panels at the side: chat, frames on the wire, ways in.

import { $, el } from "./dom.js";

const tabs = ["chat", "wire", "ways"];

// show shows one of the panels.
export function show(tab) {
  for (const t of tabs) {
    const on = t === tab;
    $(t).hidden = !on;
    $("tab-" + t).setAttribute("aria-selected", String(on));
    $("tab-" + t).tabIndex = on ? 0 : -1;
  }
  if (tab === "chat") {
    $("unread").hidden = true;
    $("unread").textContent = "";
  }
  if (tab === "wire") $("frames").scrollTop = $("frames").scrollHeight;
}

export function togglePanel() {
  const on = $("panel").getAttribute("aria-pressed") !== "true";
  $("panel").setAttribute("aria-pressed", String(on));
  $("side").hidden = !on;
}

// showWays lists the ways into a room.
export async function showWays(room) {
  const list = $("ways-list");
  list.replaceChildren();
  if (!room) return; // who is invited knows the link only
  try {
    const r = await fetch("lobby/card.json?room=" + encodeURIComponent(room));
    const { ways } = await r.json();
    list.replaceChildren(...ways.map((w) => el("li", {}, el("strong", {}, w.dialect), el("span", {}, w.how), el("code", {}, w.url), w.room ? el("span", {}, "room: ", el("code", {}, w.room)) : null,
      w.code ? el("span", {}, "invitation code: ", el("code", {}, w.code)) : null)));
  } catch { /* the tab stays empty */ }
}

export function wireTabs() {
  for (const t of tabs) $("tab-" + t).onclick = () => show(t);
  document.querySelector("[role=tablist]").onkeydown = (e) => {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[e.key];
    if (!step) return;
    const offered = tabs.filter((t) => !$("tab-" + t).hidden);
    const at = offered.findIndex((t) => !$(t).hidden);
    const next = offered[(at + step + offered.length) % offered.length];
    show(next);
    $("tab-" + next).focus();
  };
}
