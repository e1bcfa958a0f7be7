package spreed

import (
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestSelectCodecs(t *testing.T) {
	const (
		audio = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111 8\r\na=rtpmap:111 opus/48000/2\r\na=rtpmap:8 PCMA/8000\r\n"
		old   = audio + "m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=rtpmap:96 VP8/90000\r\n"
		both  = old + "a=rtpmap:102 h264/90000\r\n"
	)
	const all = "VP8 H264 VP9 AV1"
	for name, c := range map[string]struct{ room, offer, camera, want string }{
		"an ordinary room":          {"", both, "H264", "opus " + all},
		"the room's codecs":         {"PCMA,H264", both, "H264", "PCMA H264"},
		"a client without one":      {"PCMA,H264", old, "H264", "PCMA " + all},
		"no camera":                 {"H264", both + "a=recvonly\r\n", "H264", "opus " + all},
		"the server offers":         {"H264", "", "H264", "opus H264"},
		"a camera in another codec": {"H264", both, "VP9", "opus " + all},
		"the placeholder":           {"H264", "", "", "opus " + all},
	} {
		m := &meeting{room: bridge.Info{Attrs: map[string]string{bridge.AttrCodecs: c.room}}}
		x := new(member)
		x.ID = bridge.NewParticipantID()
		m.resetMembers()
		x = m.members.Put(x.ID, *x)
		m.streams = map[bridge.PublicationID]bridge.Publication{}
		if c.camera != "" {
			m.storeStream(bridge.Publication{ID: bridge.NewPublicationID(), Owner: x.ID, Video: bridge.Live, VideoCodec: bridge.Codec{Name: c.camera}})
		}
		cs := newCalls(m)
		if got := strings.Join(cs.selectCodecs(&peerConn{remote: x, offer: c.offer, serverOffered: c.offer == ""}), " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestClientRejectsTheRoomsCodec(t *testing.T) {
	cs := newCalls(&meeting{room: bridge.Info{Attrs: map[string]string{bridge.AttrCodecs: "H264"}}})
	if !cs.noteAnswer(&peerConn{video: "H264", onlyVideo: true}, "v=0\r\nm=video 0 UDP/TLS/RTP/SAVPF 0\r\n") || cs.videoToOffer() != "VP8" {
		t.Errorf("the next offer requests %s", cs.videoToOffer())
	}
}

func TestSourceHasTheRoomsCodec(t *testing.T) {
	current := &peerConn{connected: true}
	u := upload{source: current}
	if u.isBetterSource(&peerConn{roomCodec: true}, current) {
		t.Error("an unconnected call replaces the source")
	}
	if l := (&peerConn{connected: true, roomCodec: true}); !u.isBetterSource(l, current) || u.isBetterSource(current, l) {
		t.Error("the call with the room's codec does not become the source")
	}
}

func TestNoticeIsNotForSpreedClients(t *testing.T) {
	say, _ := new(presentation).notice(nil, "text")
	m := new(meeting) // without a connection, so that it cannot send
	if err := m.onSaid(bridge.Said{From: bridge.NewParticipantID(), Text: say.Text, Attrs: say.Attrs}); err != nil {
		t.Error(err)
	}
}
