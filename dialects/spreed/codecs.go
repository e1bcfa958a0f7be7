package spreed

import (
	"slices"
	"strings"

	"dragoman/bridge/sdpscan"
)

// The codecs that all clients have. The web client sends them whenever the remote SDP lists them, in any position
// (PROTOCOL.md 12.1).
const (
	defaultAudio = "opus"
	defaultVideo = "VP8"
)

// codecFor returns the room's codec of a kind if the client's offer can send it, and otherwise fallback.
func (m *meeting) codecFor(offer, kind, fallback string) string {
	wanted := m.room.Codecs()
	if len(wanted) == 0 {
		return fallback
	}
	for s := range sdpscan.Media(offer) {
		if s.Kind != kind || s.Rejected() || !s.Sends() {
			continue
		}
		for _, rtpmap := range s.Values("rtpmap") {
			_, encoding, _ := strings.Cut(rtpmap, " ")
			name, _, _ := strings.Cut(encoding, "/")
			if i := slices.IndexFunc(wanted, func(w string) bool { return strings.EqualFold(w, name) }); i >= 0 {
				return wanted[i]
			}
		}
	}
	return fallback
}

// selectCodecs returns the codecs for a new connection. An answer omits the default codecs if the client has the
// room's. An offer cannot, because the client's codecs are not known yet and the placeholder needs VP8.
func (k *calls) selectCodecs(l *peerConn) []string {
	audio, video := k.m.codecFor(l.offer, "audio", defaultAudio), k.m.codecFor(l.offer, "video", defaultVideo)
	l.roomCodec = audio != defaultAudio || video != defaultVideo
	if !l.serverOffered {
		k.screenCodec = video
	}
	return []string{audio, video}
}
