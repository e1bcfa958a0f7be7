// Detects a WebSocket that a change of network has cut. ICE moves to another link by itself, but TCP does not, and browsers have
// no reliable event for that.

const STEP = 500; // ms. Silence is counted in steps, so that a busy page first reads the frames that have arrived.
const SUSPECT = 7; // steps without a frame; the server sends a heartbeat every 2 s
const GRACE = 2; // steps for which a second connection must be open
const PROBE_TIME = 6; // steps for which it may be connecting; it may have started on the previous network

/**
 * Calls ondead if a WebSocket stays silent although a new one connects. An outage alone does not end the connection.
 * @param {WebSocket} ws
 * @param {() => void} ondead
 * @returns {() => void} stops watching
 */
export function watchHeartbeat(ws, ondead) {
  /** @type {WebSocket | undefined} */
  let probe;
  let silent = 0, reachable = 0;
  const reset = () => {
    probe?.close(1000);
    probe = undefined;
    silent = reachable = 0;
  };
  ws.addEventListener("message", reset);
  const timer = setInterval(() => {
    if (++silent < SUSPECT) return;
    if (probe?.readyState === WebSocket.CONNECTING && (silent - SUSPECT) % PROBE_TIME === 0) {
      probe.close();
      probe = undefined;
    }
    probe ??= new WebSocket(ws.url);
    if (probe.readyState === WebSocket.CLOSED) reset();
    else if (probe.readyState === WebSocket.OPEN && ++reachable === GRACE) ondead();
  }, STEP);
  return () => {
    clearInterval(timer);
    reset();
  };
}
