"""Publishes a tone and a test pattern with GStreamer's webrtcbin, over loopback.

The argument is the part of the pipeline that encodes and packetizes the video. The program prints
its offer and reads the answer, each as a JSON string on one line. It exits when its input closes.
"""

import json
import os
import sys
import threading

import gi

for module in ("Gst", "GstSdp", "GstWebRTC"):
    gi.require_version(module, "1.0")
from gi.repository import Gst, GstSdp, GstWebRTC

Gst.init(None)
pipeline = Gst.parse_launch(f"""
    webrtcbin name=peer bundle-policy=max-bundle
    videotestsrc is-live=true ! video/x-raw,format=I420,width=96,height=96,framerate=5/1
        ! {sys.argv[1]} ! application/x-rtp,media=video,payload=96 ! peer.
    audiotestsrc is-live=true ! opusenc complexity=0 frame-size=60 ! rtpopuspay
        ! application/x-rtp,media=audio,payload=97 ! peer.
""")
peer = pipeline.get_by_name("peer")
ice = peer.props.ice_agent
ice.props.agent.props.upnp = False
ice.emit("add-local-ip-address", "127.0.0.1")


def call(signal, argument):
    """Emits an action signal of webrtcbin, and returns its finished promise, which owns the reply."""
    promise = Gst.Promise.new()
    peer.emit(signal, argument, promise)
    promise.wait()
    reply = promise.get_reply()
    if reply and reply.has_field("error"):
        sys.exit(f"{signal} failed: {reply.get_value('error')}")
    return promise


# The offer has the encoder's profile only after the first frame has reached webrtcbin.
caps_changed = threading.Semaphore(0)
for pad in peer.sinkpads:
    pad.connect("notify::caps", lambda *_: caps_changed.release())
pipeline.set_state(Gst.State.PLAYING)
while not all(pad.has_current_caps() for pad in peer.sinkpads):
    caps_changed.acquire()

created = call("create-offer", None)
reply = created.get_reply()
offer = reply.get_value("offer")
call("set-local-description", offer)
print(json.dumps(offer.sdp.as_text()), flush=True)

_, answer = GstSdp.SDPMessage.new_from_text(json.loads(sys.stdin.readline()))
call("set-remote-description", GstWebRTC.WebRTCSessionDescription.new(GstWebRTC.WebRTCSDPType.ANSWER, answer))
sys.stdin.read()
os._exit(0)  # the bindings release the ICE agent twice during a normal exit
