package api

import (
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// MediaTypes maps bridge.Track to the SDP media type.
var MediaTypes = [...]string{bridge.Audio: "audio", bridge.Video: "video"}

// DefaultStreams holds the stream names of tracks whose publisher has chosen none, by bridge.Source.
var DefaultStreams = [...]string{bridge.Camera: "camera", bridge.Screen: "screen"}

// SourceOf returns the LiveKit source of a publication's track.
func SourceOf(src bridge.Source, t bridge.Track) livekit.TrackSource {
	return map[bridge.Source][2]livekit.TrackSource{
		bridge.Camera: {livekit.TrackSource_MICROPHONE, livekit.TrackSource_CAMERA},
		bridge.Screen: {livekit.TrackSource_SCREEN_SHARE_AUDIO, livekit.TrackSource_SCREEN_SHARE},
	}[src][t]
}

// LayerQuality returns the quality of layer n, counted from the lowest. The top layer is always HIGH (PROTOCOL.md
// 9).
func LayerQuality(n, of int) livekit.VideoQuality {
	return livekit.VideoQuality(max(0, int(livekit.VideoQuality_HIGH)-(of-1-n)))
}

// SetMime sets the MIME type of a track's primary codec.
func SetMime(i *livekit.TrackInfo, mime string) {
	if i.MimeType = mime; len(i.Codecs) > 0 {
		i.Codecs[0].MimeType = mime
	}
}

// TrackInfo returns the TrackInfo of any participant's track.
func TrackInfo(pub bridge.Publication, t bridge.Track) *livekit.TrackInfo {
	i := &livekit.TrackInfo{}
	if raw := pub.Description(t); raw == "" || proto.Unmarshal([]byte(raw), i) != nil {
		i = derivedInfo(pub, t)
	}
	if pub.Codec(t).Name != "" {
		SetMime(i, pub.MIMEType(t))
	}
	state := pub.State(t)
	i.Sid, i.Muted = TrackSID(pub, t), state == bridge.Muted || state == bridge.ForceMuted
	return i
}

// derivedInfo returns the TrackInfo of a track without a description, which is one of another dialect.
//
//nolint:staticcheck // old clients read the deprecated fields
func derivedInfo(pub bridge.Publication, t bridge.Track) *livekit.TrackInfo {
	i := &livekit.TrackInfo{Source: SourceOf(pub.Source, t), Stream: DefaultStreams[pub.Source], MimeType: pub.MIMEType(t)}
	if pub.ID.Encrypted() {
		i.Encryption = livekit.Encryption_GCM
	}
	if t == bridge.Audio {
		i.Name = pub.AudioName
		return i
	}
	i.Name = pub.VideoName
	i.Type, i.Simulcast = livekit.TrackType_VIDEO, len(pub.Layers) > 1
	for n, l := range pub.Layers {
		i.Width, i.Height = uint32(l.Width), uint32(l.Height)
		i.Layers = append(i.Layers, &livekit.VideoLayer{
			Quality: LayerQuality(n, len(pub.Layers)), Width: i.Width, Height: i.Height, Rid: l.RID, SpatialLayer: int32(n),
		})
	}
	i.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: i.MimeType, Layers: i.Layers}}
	return i
}
