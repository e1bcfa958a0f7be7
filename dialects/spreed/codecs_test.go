package spreed

import (
	"slices"
	"testing"

	"dragoman/bridge"
)

func TestSelectCodecs(t *testing.T) {
	const (
		audio = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111 8\r\na=rtpmap:111 opus/48000/2\r\na=rtpmap:8 PCMA/8000\r\n"
		old   = audio + "m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=rtpmap:96 VP8/90000\r\n"
		both  = old + "a=rtpmap:102 h264/90000\r\n"
	)
	for name, c := range map[string]struct {
		room, offer string
		want        []string
	}{
		"an ordinary room":     {"", both, []string{"opus", "VP8"}},
		"the room's codecs":    {"PCMA,H264", both, []string{"PCMA", "H264"}},
		"a client without one": {"PCMA,H264", old, []string{"PCMA", "VP8"}},
		"no camera":            {"H264", both + "a=recvonly\r\n", []string{"opus", "VP8"}},
		"the server offers":    {"H264", "", []string{"opus", "VP8"}},
	} {
		k := newCalls(&meeting{room: bridge.Info{Attrs: map[string]string{bridge.AttrCodecs: c.room}}})
		if got := k.selectCodecs(&peerConn{offer: c.offer}); !slices.Equal(got, c.want) || k.screenCodec != c.want[1] {
			t.Errorf("%s: %v and %s for the screen, want %v", name, got, k.screenCodec, c.want)
		}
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
