// The live view of one client: the steps of its transcript, as they come.

import { send } from "./api.js";
import { $, el } from "./common.js";

const most = 500; // lines on the page
let watching = null; // the AbortController of the request

// readable writes a step's value without the matchers that a replay needs. names has the
// rooms and names that the client has chosen.
function readable(value, names) {
  const named = (name) => names.get(name) ?? `‹${name}›`;
  return JSON.stringify(value, (_, v) => {
    if (typeof v === "string" && v.startsWith("candidate:")) return "‹candidate›"; // a transcript has a made-up address
    if (typeof v === "string") return v.replace(/\$\{([\w:]+)\}/g, (_, name) => named(name));
    if (!v) return v;
    if (v.$sdp) return v.$sdp;
    if (v.$cap || v.$ref) return named(v.$cap || v.$ref);
    if (v.$time) return "‹time›";
    if (v.$any || v.$re) return "‹…›";
    return v.$unordered ?? v.$json ?? v;
  });
}

// describe returns a word and a text for a step, or null for one that only a replay needs.
function describe(step, names) {
  if (step.dir) return [step.dir === ">" ? "said" : "told", step.note ?? readable(step.msg ?? step.text, names)];
  if (step.do === "dial") return ["open", [step.transport ?? step.path, step.note].filter(Boolean).join(" – ")];
  if (step.do === "close") return ["closed", `by the client, code ${step.code ?? "none"}`];
  if (step.do === "closed") return ["closed", `by the server, code ${step.code}`];
  return null;
}

function add(step, names) {
  if (step.do === "fresh") names.set(step.as, step.like);
  const line = describe(step, names);
  if (!line) return;
  const list = $("frames");
  const follow = list.scrollTop + list.clientHeight >= list.scrollHeight - 8;
  list.append(el("li", { className: line[0] }, el("span", {}, `${(step.t / 1000).toFixed(2)} s ${line[0]}`), el("span", {}, line[1])));
  if (list.childElementCount > most) list.firstChild.remove();
  if (follow) list.scrollTop = list.scrollHeight;
}

export async function watch(participant) {
  watching?.abort();
  const { signal } = watching = new AbortController();
  const state = (textContent, className) => Object.assign($("wire-state"), { textContent, className });
  $("wire-title").textContent = `${participant.name || "(no name)"} (${participant.dialect})`;
  $("frames").replaceChildren();
  state("connecting…", "");
  $("wire").showModal();
  try {
    const r = await send("GET", `participants/${encodeURIComponent(participant.id)}/wire`, undefined, signal);
    state("live", "good");
    const reader = r.body.pipeThrough(new TextDecoderStream()).getReader();
    const names = new Map();
    for (let rest = "", part; !(part = await reader.read()).done;) {
      const lines = (rest + part.value).split("\n");
      rest = lines.pop();
      for (const line of lines) add(JSON.parse(line), names);
    }
    state("ended", "");
  } catch (e) {
    if (!signal.aborted) state(e.message, "bad");
  }
}

$("wire-close").onclick = () => $("wire").close();
$("wire").onclose = () => $("wire").open || watching.abort(); // the event can come after a reopening
