package livekit

import (
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// announcedCodec returns a LiveKit track's primary codec, or the zero Codec if it is unknown or unsupported.
func announcedCodec(info *livekit.TrackInfo) bridge.Codec {
	_, track := sourceOf(info)
	_, subtype, _ := strings.Cut(info.MimeType, "/")
	if strings.EqualFold(subtype, "red") { // the server unwraps RED for the views
		subtype = "opus"
	}
	for _, name := range bridge.CodecNames(track) {
		if strings.EqualFold(name, subtype) {
			return bridge.Codec{Name: name, Stereo: name == "opus" && slices.Contains(info.AudioFeatures, livekit.AudioTrackFeature_TF_STEREO)}
		}
	}
	return bridge.Codec{}
}

// reportCodecs follows a Publish, which does not replace a codec that the room knows. It reports false if it should
// be retried.
func (r *roster) reportCodecs(m *remoteMember, p bridge.Publication) bool {
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		c := p.Codec(t)
		if p.State(t) == bridge.Absent || c.Name == "" || c == m.sent[p.ID].Codec(t) {
			continue
		}
		if !r.do(m, bridge.ReportCodec{ID: p.ID, Track: t, Codec: c}) {
			return false
		}
	}
	return true
}
