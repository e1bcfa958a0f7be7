package livekit

import (
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// codecName returns the name in bridge.CodecNames of a codec such as "vp8" or "video/VP8", or "".
func codecName(kind bridge.Track, codec string) string {
	codec = strings.TrimPrefix(strings.ToLower(codec), api.MediaTypes[kind]+"/")
	if kind == bridge.Audio && codec == "red" {
		codec = "opus"
	}
	if i := slices.IndexFunc(bridge.CodecNames(kind), func(name string) bool { return strings.EqualFold(name, codec) }); i >= 0 {
		return bridge.CodecNames(kind)[i]
	}
	return ""
}

// checkCodec returns NotSupported for a codec that the server cannot forward. An empty one leaves the choice to the
// server.
func checkCodec(kind bridge.Track, codec string) error {
	if codec == "" || codecName(kind, codec) != "" {
		return nil
	}
	return bridge.Errorf(bridge.NotSupported, "the codec %.32q is not supported; use one of %s", codec, strings.Join(bridge.CodecNames(kind), ", "))
}

// requestedCodec returns the primary codec that a request names, or "".
func requestedCodec(q *livekit.AddTrackRequest) string {
	if all := q.GetSimulcastCodecs(); len(all) > 0 {
		return all[0].GetCodec()
	}
	return ""
}

// roomCodecs returns the codecs of one kind in which the room wants clients to publish, best first.
func (u *uplink) roomCodecs(kind bridge.Track) (all []string) {
	for _, codec := range u.membership.room.Codecs() {
		if name := codecName(kind, codec); name != "" {
			all = append(all, name)
		}
	}
	if len(all) == 0 || kind == bridge.Audio { // SDKs cannot choose an audio codec
		all = slices.Clone(bridge.CodecNames(kind))
	}
	if i := slices.Index(all, u.membership.handler.brokenEncoder); i >= 0 && len(all) > 1 {
		return slices.Delete(all, i, i+1)
	}
	return all
}

// findBrokenEncoder returns the codec that a LiveKit server does not let a device publish, or "".
func findBrokenEncoder(os, model string) string {
	if strings.EqualFold(os, "android") && strings.EqualFold(model, "Xiaomi 2201117TI") {
		return "H264"
	}
	return ""
}

// mimeFor returns the MIME type of a codec, or of the room's first codec if the client has not chosen one.
func (u *uplink) mimeFor(kind bridge.Track, codec string) string {
	name := codecName(kind, codec)
	if name == "" {
		name = u.roomCodecs(kind)[0]
	}
	return api.MediaTypes[kind] + "/" + name
}

// enabledPublishCodecs returns the codec list of the join response. Video comes first, because the Flutter SDK falls
// back to the first entry for its camera (PROTOCOL.md 5.3).
func (u *uplink) enabledPublishCodecs() (all []*livekit.Codec) {
	for _, kind := range []bridge.Track{bridge.Video, bridge.Audio} {
		for _, name := range u.roomCodecs(kind) {
			all = append(all, &livekit.Codec{Mime: api.MediaTypes[kind] + "/" + name})
			if name == "opus" {
				all = append(all, &livekit.Codec{Mime: "audio/red"})
			}
		}
	}
	return all
}
