// The form at the entrance: who, where, in which dialect.

import { $, el } from "./dom.js";
import { linked } from "./links.js";

let server = { dialects: [], rooms: [] };
let invited = null; // by the link that has led here: its code

// fill asks the server what there is to choose from.
export async function fill(params) {
  const last = remembered();
  try {
    server = await (await fetch("lobby/server.json")).json();
  } catch {
    throw new Error("The server does not answer. Load the page again when it is back.");
  }
  const wanted = params.get("dialect") || last.dialect;
  $("dialects").replaceChildren(...server.dialects.map((d, i) => {
    const radio = el("input", { type: "radio", name: "dialect", value: d.name, required: true });
    radio.checked = server.dialects.some((x) => x.name === wanted) ? d.name === wanted : i === 0;
    return el("label", {}, radio, el("span", {}, d.title));
  }));
  $("rooms").replaceChildren(...server.rooms.map((r) => el("option", { value: r })));
  $("room").value = params.get("room") ?? last.room ?? "demo";
  $("name").value = params.get("name") ?? last.name ?? "";
  $("with-audio").checked = params.get("audio") !== "0";
  $("with-video").checked = params.get("video") !== "0";
  if (params.get("invite")) invite(params.get("invite"));
  if (!server.dialects.length) throw new Error("This server has no enabled dialect that the lobby supports.");
}

// invite shows who has followed the link of an invitation what is left to say.
function invite(code) {
  invited = code;
  $("which").hidden = $("speak").hidden = true;
  $("room").disabled = true;
  for (const radio of document.getElementsByName("dialect")) radio.disabled = true;
  $("headline").textContent = "You are invited to a meeting";
  $("what").textContent = "Enter your name, check your camera and microphone, and join.";
}

// choice is what the form says. Where a room is asked for there may be the link to one.
export function choice() {
  const link = invited ? { dialect: "k3k", invite: invited } : linked($("room").value);
  const name = link?.dialect || new FormData($("join")).get("dialect");
  const dialect = server.dialects.find((d) => d.name === name);
  if (!dialect) throw new Error(`This link needs the ${name} dialect, which is not enabled on this server.`);
  const want = { room: link ? link.room || "" : $("room").value.trim(), name: $("name").value.trim(), password: $("password").value };
  return { dialect, want: link?.invite ? { ...want, invite: link.invite } : want };
}

// remember fills in the form the next time.
export function remember(dialect, want) {
  if (!want.room) return;
  localStorage.setItem("dragoman-lobby", JSON.stringify({ dialect, name: want.name, room: want.room }));
}

function remembered() {
  try { return JSON.parse(localStorage.getItem("dragoman-lobby")) || {}; } catch { return {}; }
}
