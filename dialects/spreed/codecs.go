package spreed

import (
	"slices"
	"strings"

	"dragoman/bridge"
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

// selectCodecs returns the codecs for a new connection. The client sends the room's video codec only if VP8 is
// missing, so the other video codecs are omitted unless the connection needs them for the remote member's camera.
func (cs *calls) selectCodecs(l *peerConn) []string {
	audio, video := cs.meeting.codecFor(l.offer, "audio", defaultAudio), cs.meeting.codecFor(l.offer, "video", defaultVideo)
	if l.serverOffered {
		video = cs.videoToOffer()
	} else {
		cs.screenCodec, cs.videoKnown = video, true
	}
	l.video = video
	l.onlyVideo = video != defaultVideo && cs.cameraFits(l)
	l.roomCodec = audio != defaultAudio || l.onlyVideo
	if l.onlyVideo {
		return []string{audio, video}
	}
	return append([]string{audio}, bridge.CodecNames(bridge.Video)...)
}

// videoToOffer returns the video codec to request in an offer: the room's, unless the client is known to lack it.
func (cs *calls) videoToOffer() string {
	for _, name := range cs.meeting.room.Codecs() {
		if !cs.videoKnown && slices.Contains(bridge.CodecNames(bridge.Video), name) {
			return name
		}
	}
	return cs.screenCodec
}

// cameraFits reports whether l.video is sufficient for the remote member's camera. Without a camera it is not,
// because the placeholder is VP8.
func (cs *calls) cameraFits(l *peerConn) bool {
	p, ok := cs.meeting.camera(l.remote.ID)
	return ok && p.Video != bridge.Absent && p.VideoCodec.Name == l.video
}

// needsOtherCodecs reports whether a call must be replaced: the remote member's camera has a codec that the call
// lacks, or the call can now be the first on which the client sends the room's codec.
func (cs *calls) needsOtherCodecs(l *peerConn, p bridge.Publication) bool {
	switch {
	case l == nil || l.peer == nil || l.video == defaultVideo || p.Source != bridge.Camera || p.VideoCodec.Name == "":
		return false
	case l.onlyVideo:
		return !cs.cameraFits(l)
	}
	return cs.cameraFits(l) && !slices.ContainsFunc(cs.order, func(o *peerConn) bool { return o.onlyVideo })
}

// noteAnswer records whether the client has the video codec of an offer that had no other. It reports whether the
// client has rejected it.
func (cs *calls) noteAnswer(l *peerConn, answer string) (rejected bool) {
	if !l.onlyVideo {
		return false
	}
	_, video := sdpscan.Kinds(answer, func(s sdpscan.Section) bool { return !s.Rejected() })
	if cs.screenCodec, cs.videoKnown = l.video, true; !video {
		cs.screenCodec = defaultVideo
	}
	return !video
}
