// Requests to the admin API, and the key that they carry.

const storageName = "dragoman-admin-key";
const requestTimeout = 10000, maxTimerDelay = 200, resumeTime = 1000; // ms

/** @typedef {Error & {status?: number}} Failure status is absent if no response has arrived */

/** @type {Set<AbortController>} the running requests, which end with their key */
const running = new Set();
let key = cleanKey(sessionStorage.getItem(storageName) ?? "");

/**
 * Removes the spaces and quotes that copying adds around a key. It returns "" if the rest is not printable ASCII.
 * @param {string} text
 */
export function cleanKey(text) {
  const bare = text.replace(/^[\s\u200b\u2018-\u201f«»‹›]+|[\s\u200b\u2018-\u201f«»‹›]+$/g, "").replace(/^(["'`])(.*)\1$/, "$2").trim();
  return /^[ -~]*$/.test(bare) ? bare : "";
}

export const hasKey = () => key !== "";

/** @param {string} value empty to sign out */
export function setKey(value) {
  key = value;
  if (key) sessionStorage.setItem(storageName, key);
  else sessionStorage.removeItem(storageName);
  for (const request of running) request.abort();
}

/**
 * Returns the API's path for a room. A browser would resolve the segments "." and "..", even if they are escaped.
 * @param {string} room
 */
export function roomPath(room, rest = "") {
  if (![".", "..", "-"].includes(room)) return `rooms/${encodeURIComponent(room)}${rest}`;
  return `rooms/-${rest}${rest.includes("?") ? "&" : "?"}room=${room}`;
}

/**
 * Sends a request without a timeout, for a stream or a download. It throws a Failure.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @param {AbortSignal} [signal]
 */
export async function send(method, path, body, signal) {
  const headers = new Headers(key ? { Authorization: "Bearer " + key } : {});
  if (method !== "GET") headers.set("Content-Type", "application/json");
  const response = await fetch("api/v1/" + path, { method, headers, signal, cache: "no-store", body: body && JSON.stringify(body) });
  if (response.ok) return response;
  const message = await response.json().then((failure) => failure?.error?.message, () => ""); // a proxy's errors are not JSON
  throw Object.assign(new Error(message || `HTTP status ${response.status}`), { status: response.status });
}

/**
 * Sends a request, and waits a limited time for the whole response. It throws a Failure.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @param {AbortSignal} [signal]
 */
export async function call(method, path, body, signal, timeout = requestTimeout) {
  const request = new AbortController(), abort = () => request.abort();
  let reason = "the connection to the node failed";
  const deadline = performance.now() + timeout;
  const expire = () => {
    reason = `the node did not respond within ${timeout / 1000} s`;
    abort();
  };
  // A late timer shows that confirm() or the browser has paused the page, which may not have read the response yet.
  let timer = setTimeout(() => {
    if (performance.now() > deadline + maxTimerDelay) timer = setTimeout(expire, resumeTime);
    else expire();
  }, timeout);
  running.add(request);
  signal?.addEventListener("abort", abort);
  if (signal?.aborted) abort();
  try {
    const response = await send(method, path, body, request.signal);
    return new Response(await response.text() || null, { status: response.status });
  } catch (error) {
    throw /** @type {Failure} */ (error).status ? error : new Error(reason);
  } finally {
    clearTimeout(timer);
    running.delete(request);
    signal?.removeEventListener("abort", abort);
  }
}

/**
 * @param {string} path
 * @param {AbortSignal} [signal]
 */
export const get = async (path, signal) => (await call("GET", path, undefined, signal)).json();
