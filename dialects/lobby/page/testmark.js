// Keeps the developer view's clients of the dialects out of the report of the clients in use.
// An open page of the previous release loads new clients, but keeps its wire.js, so they cannot import this from there.

let isTest = false;

/** @param {boolean} on false in the meeting view, where a dialect's client has a real user */
export function setTestMode(on) {
  isTest = on;
}

/**
 * Adds the mark to the URL of a request. The node removes it.
 * @param {string} url
 */
export const markAsTest = (url) => isTest ? url + (url.includes("?") ? "&" : "?") + "dragoman-test" : url;
