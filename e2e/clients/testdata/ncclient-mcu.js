// Operates NcClient's page Simple_Echo, which sends and receives on one peer connection. No page of NcClient starts an mcu
// session, so this script does that through the library.
/* global probe, mediaMngr, updateLoginObj, NkMedia, RemoteLogMngr, RtcMedia, WsMngr */

probe.redirectWebSockets("/nkmedia/");

globalThis.adapter = {
  async join(name) {
    RemoteLogMngr.setConsoleLevel(3);
    RemoteLogMngr.setRemoteLevel(1);
    await probe.type("#ws_username", name);
    await probe.type("#ws_clientId", crypto.randomUUID());
    updateLoginObj();
    await mediaMngr.getLocalFaceStream(true, true);
    const call = await RtcMedia._chn_pc_SetLocalStream_To_FullSdpOffer(mediaMngr.mySelfPromiseData);
    mediaMngr._cmdData = { type: "mcu", room_id: probe.room, wait_reply: true, offer: { sdp: mediaMngr.sdpOffer } };
    await RtcMedia._chn_pc_SetRemoteDescription(await NkMedia._chn_nk_MediaSessionStart(call));
    mediaMngr.remoteVideoElement.style = "position: fixed; top: 0; right: 0; width: 800px"; // for the screenshots
  },
  async setLayout(layout) {
    const request = { session_id: mediaMngr.nkSessionId, action: "layout", layout };
    const { data } = (await WsMngr.sendDataViaPromise("media", "session", "room_action", request)).wsResponseData;
    if (data?.changed === false) throw new Error(`the layout is ${data.layout}`);
  },
  /** Returns the share of the received video, in percent, that has each page's colour. */
  measureColours() {
    const [width, height] = [160, 90];
    const pen = new OffscreenCanvas(width, height).getContext("2d");
    pen.drawImage(mediaMngr.remoteVideoElement, 0, 0, width, height);
    const { data } = pen.getImageData(0, 0, width, height);
    const pixels = Array(8).fill(0);
    for (let i = 0; i < data.length; i += 4) {
      pixels[[0, 1, 2].reduce((sum, channel) => sum + (Number(data[i + channel] > 127) << channel), 0)]++;
    }
    return pixels.slice(1, 6).map((n) => Math.round((100 * n) / (width * height)));
  },
};
