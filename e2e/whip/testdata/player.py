"""Plays H.264 from the WHEP URL in the argument with GStreamer's webrtcbin, over loopback.

The offer has no fmtp line, like that of whepsrc. The program prints the width of each decoded frame.
"""

import http.client
import sys
import threading
import urllib.parse

import gi

for module in ("Gst", "GstSdp", "GstWebRTC"):
    gi.require_version(module, "1.0")
from gi.repository import Gst, GstSdp, GstWebRTC

Gst.init(None)
pipeline = Gst.parse_launch("""
    webrtcbin name=peer bundle-policy=max-bundle
    rtph264depay name=input ! h264parse ! openh264dec ! fakesink name=output signal-handoffs=true async=false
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
    return promise


def print_width(_sink, _buffer, pad):
    current = pad.get_current_caps()
    print(f"width={current.get_structure(0).get_value('width')}", flush=True)


pipeline.get_by_name("output").connect("handoff", print_width)
peer.connect("pad-added", lambda _, pad: pad.link(pipeline.get_by_name("input").get_static_pad("sink")))
caps = Gst.Caps.from_string("application/x-rtp,media=video,encoding-name=H264,payload=103,clock-rate=90000")
peer.emit("add-transceiver", GstWebRTC.WebRTCRTPTransceiverDirection.RECVONLY, caps)
pipeline.set_state(Gst.State.PLAYING)

created = call("create-offer", None)
reply = created.get_reply()
offer = reply.get_value("offer")
assert "a=fmtp" not in offer.sdp.as_text()
call("set-local-description", offer)

url = urllib.parse.urlsplit(sys.argv[1])
server = http.client.HTTPConnection(url.netloc)
server.request("POST", url.path, offer.sdp.as_text(), {"Content-Type": "application/sdp"})
_, answer = GstSdp.SDPMessage.new_from_text(server.getresponse().read().decode())
call("set-remote-description", GstWebRTC.WebRTCSessionDescription.new(GstWebRTC.WebRTCSDPType.ANSWER, answer))
threading.Event().wait()
