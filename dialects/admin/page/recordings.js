// Recordings of signalling, and connections that have failed.

import { $, act, call, el, open, size } from "./common.js";
import { button, cell, show } from "./table.js";

const clock = (at) => cell(new Date(at).toLocaleTimeString(), "state");

async function ask(path) {
  if (document.hidden || !open()) return null;
  try { return await (await call("GET", path)).json(); } catch { return null; }
}

export async function failures() {
  const answer = await ask("failures");
  if (!answer) return;
  const rows = answer.failures.map((f) => el("tr", {},
    clock(f.at), cell(f.dialect), cell(f.remote), cell(f.name, "text"), cell(f.room, "text"), cell(f.reason, "text bad")));
  show("failures", ["Time", "Dialect", "Address", "Name", "Room", "Reason"], rows, "None since this node started.");
}

async function change(method, path, body) {
  await act(method, path, body, "record-problem");
  await recordings();
}

// A link cannot send the key, so the file is fetched first.
export async function download(path, name, problem) {
  try {
    const href = URL.createObjectURL(await (await call("GET", path)).blob());
    el("a", { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
  } catch (e) {
    $(problem).textContent = e.message;
  }
}

export async function recordings() {
  const all = await ask("transcripts");
  if (!all) return;
  $("recording").hidden = false;
  $("recording-off").hidden = all.enabled;
  $("record").hidden = !all.enabled;
  if ($("record-dialect").length === 1) $("record-dialect").append(...all.dialects.map((d) => el("option", {}, d)));
  show("recordings", ["Dialect", "Room", "Since", "State", ""], all.recordings.map(({ dialect, room, since, stopped }) => el("tr", {},
    cell(dialect || "any"), cell(room || "any", "text"), clock(since), stopped ? cell("stopped: " + stopped, "text bad") : cell("recording", "good"),
    el("td", { className: "actions" }, button(stopped ? "Dismiss" : "Stop", () => change("POST", "transcripts", { dialect, room, on: false }))))));
  show("files", ["Transcript", "Size", ""], all.files.map(({ name, bytes }) => el("tr", {},
    cell(name, "text"), cell(size(bytes), "state"),
    el("td", { className: "actions" }, button("Download", () => download("transcripts/" + name, name, "record-problem")),
      button("Delete", () => confirm(`Delete ${name}?`) && change("DELETE", "transcripts/" + name), "danger")))));
}

$("record").onsubmit = (e) => {
  e.preventDefault();
  change("POST", "transcripts", { dialect: $("record-dialect").value, room: $("record-room").value, on: true });
};
