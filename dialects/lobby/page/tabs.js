// The panels at the side: participants, chat, polls, the waiting room, frames on the wire, ways in.

import { $, el } from "./dom.js";
import { keepFocus } from "./elements.js";
import { text as tr } from "./texts.js";
import { isEscape } from "./typing.js";

const tabs = ["people", "chat", "polls", "door", "wire", "ways"];

// show shows one of the panels.
export function show(tab) {
  for (const t of tabs) {
    const on = t === tab;
    $(t).hidden = !on;
    $("tab-" + t).setAttribute("aria-selected", String(on));
    $("tab-" + t).tabIndex = on ? 0 : -1;
  }
  showButtons();
  if (tab === "chat" && !$("side").hidden) {
    $("unread").hidden = true;
    $("unread").textContent = "";
    $("lines").scrollTop = $("lines").scrollHeight;
  }
  if (tab === "wire") $("frames").scrollTop = $("frames").scrollHeight;
}

function showButtons() {
  for (const t of ["people", "chat"]) $("show-" + t).setAttribute("aria-expanded", String(isPanelOpen(t)));
}

export const isPanelOpen = (tab) => !$("side").hidden && !$(tab).hidden;

// offerPanel shows or hides a panel's tab.
export function offerPanel(tab, on) {
  keepFocus(() => {
    if (!on && !$(tab).hidden) show("people");
    $("tab-" + tab).hidden = !on;
  });
}

// openPanel opens the side at a panel, and moves the focus there.
export function openPanel(tab) {
  $("side").hidden = false;
  show(tab);
  $("tab-" + tab).focus();
  $(tab).querySelector("#text, #poll-topic")?.focus(); // unless it is hidden
}

export function closeSide() {
  $("side").hidden = true;
  showButtons();
  $($("chat").hidden ? "show-people" : "show-chat").focus();
}

export function togglePanel(tab) {
  if ($("side").hidden || $(tab).hidden) openPanel(tab);
  else closeSide();
}

// showWays lists the ways into a room.
export async function showWays(room) {
  const list = $("ways-list");
  list.replaceChildren();
  if (!room) return; // who is invited knows the link only
  try {
    const r = await fetch("lobby/card.json?room=" + encodeURIComponent(room));
    const { ways } = await r.json();
    list.replaceChildren(...ways.map((w) => el("li", {}, el("strong", {}, w.dialect), el("span", {}, w.how), el("code", {}, w.url), w.room ? el("span", {}, tr("entrance.room") + ": ", el("code", {}, w.room)) : null,
      w.code ? el("span", {}, tr("developer.code") + ": ", el("code", {}, w.code)) : null)));
  } catch { /* the tab stays empty */ }
}

export function wireTabs() {
  for (const t of tabs) $("tab-" + t).onclick = () => show(t);
  for (const t of ["people", "chat"]) $("show-" + t).onclick = () => togglePanel(t);
  $("close-side").onclick = closeSide;
  $("side").onkeydown = (e) => { if (isEscape(e)) closeSide(); };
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
