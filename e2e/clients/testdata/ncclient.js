// Operates NcClient's page Publish. No page of NcClient shows a whole meeting, so this script lists the publishers,
// listens and chats through the library.
/* global probe, mediaMngr, roomMngr, updateLoginObj, NkMedia, ListenMedia, RemoteLogMngr, WsMngr */

probe.redirectWebSockets("/nkmedia/");

const room = { room_id: probe.room };
const listeners = new Map(); // by publisher
/** @type {string[]} */
const notices = [];

/** Stores a notice of the server. It is an event, which the message log lacks. @param {MessageEvent} event */
const storeNotice = (event) => {
  const text = JSON.parse(event.data).data?.body?.info?.text;
  if (text) notices.push(text);
};

/** @param {string} publisherId */
const listen = async (publisherId) => {
  const remoteVideoElement = Object.assign(document.createElement("video"), { autoplay: true });
  document.body.prepend(remoteVideoElement);
  const listener = Object.assign(new ListenMedia(), { publisherId, remoteVideoElement });
  listeners.set(publisherId, listener);
  await listener.callListen();
};

globalThis.adapter = {
  async join(name) {
    await probe.loadScript("js/ListenMedia.js");
    RemoteLogMngr.setConsoleLevel(3);
    RemoteLogMngr.setRemoteLevel(1);
    await probe.type("#ws_username", name);
    await probe.type("#ws_clientId", crypto.randomUUID());
    await probe.type("#roomName", probe.room);
    updateLoginObj();
    await mediaMngr.getLocalFaceStream(true, true);
    await NkMedia._nkMediaRoomInfo(room).catch(() => roomMngr.createRoom());
    WsMngr._webSocket.addEventListener("message", storeNotice);
    await mediaMngr.callPublish();
  },
  async refresh() {
    const { publishers } = (await NkMedia._nkMediaRoomInfo(room)).data;
    delete publishers[mediaMngr.nkSessionId];
    for (const [id, listener] of listeners) {
      // Headless Chromium sometimes gathers no ICE candidate for a connection.
      const hasCandidate = listener.peerConn?.localDescription.sdp.includes("a=candidate");
      if (id in publishers && hasCandidate) continue;
      listeners.delete(id);
      listener.remoteVideoElement.remove();
      listener.closePeerConn();
    }
    for (const [id, publisher] of Object.entries(publishers)) {
      if (!listeners.has(id)) await listen(id);
      listeners.get(id).remoteVideoElement.title = publisher.user;
    }
  },
  say: (text) => NkMedia._nkMediaRoomMsgLogSend({ ...room, msg: { textMessage: text } }),
  chat: async () => (await NkMedia._nkMediaRoomMsgLogGet(room)).data.map((message) => JSON.stringify(message)).concat(notices),
  nameOf: (video) => video.title,
};
