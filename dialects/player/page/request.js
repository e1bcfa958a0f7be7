// Requests with a deadline. After a change of networks, a request on the old connection would wait for minutes.

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

/**
 * Returns a response's status and body. The status is 0 if the server was not reached.
 * @param {string} url
 * @param {number} timeout in ms
 * @param {HeadersInit} [headers]
 * @returns {Promise<{status: number, body?: ArrayBuffer}>} only a successful response has a body
 */
export async function request(url, timeout, headers) {
  const abort = new AbortController(), timer = setTimeout(() => abort.abort(), timeout);
  try {
    const response = await fetch(url, { headers, signal: abort.signal, credentials: "same-origin" }), body = await response.arrayBuffer();
    return { status: response.status, body: response.ok ? body : undefined };
  } catch {
    return { status: 0 };
  } finally {
    clearTimeout(timer);
  }
}

/** @param {ArrayBuffer} body */
export const decodeText = (body) => new TextDecoder().decode(body);
