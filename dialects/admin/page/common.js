// What the parts of the dashboard share: elements and calls of the API.

export const $ = (id) => document.getElementById(id);
export const open = () => document.body.dataset.state === "open";
export let key = sessionStorage.getItem("dragoman-admin-key") || "";

export function setKey(value) {
  key = value;
  sessionStorage.setItem("dragoman-admin-key", key);
}

export function el(tag, props = {}, ...children) {
  const e = Object.assign(document.createElement(tag), props);
  e.append(...children.filter((c) => c !== null && c !== undefined));
  return e;
}

export async function call(method, path, body, signal) {
  const headers = {};
  if (key) headers.Authorization = "Bearer " + key;
  if (method !== "GET") headers["Content-Type"] = "application/json";
  const r = await fetch("api/v1/" + path, { method, headers, signal, body: body && JSON.stringify(body) });
  if (r.ok) return r;
  let message = r.statusText;
  try { message = (await r.json()).error.message; } catch { /* not ours */ }
  throw Object.assign(new Error(message), { status: r.status });
}

export async function act(method, path, body, problem = "problem") {
  $(problem).textContent = "";
  try { await call(method, path, body); } catch (e) { $(problem).textContent = e.message; }
}

export const size = (n) => {
  for (const unit of ["B", "kB", "MB", "GB"]) {
    if (n < 1000 || unit === "GB") return `${n < 10 && unit !== "B" ? n.toFixed(1) : Math.round(n)} ${unit}`;
    n /= 1000;
  }
  return "";
};
