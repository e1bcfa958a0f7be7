package livekit

import (
	"slices"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/livekit/server-sdk-go/v2/signalling"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
)

// noSource stands for TrackSource_UNKNOWN inside the SDK, which would replace that by a camera or a microphone.
const noSource livekit.TrackSource = -1

// sourceRestorer wraps the SDK's encoder of requests, and translates noSource.
type sourceRestorer struct{ signalling.Signalling }

// SignalAddTrack implements signalling.Signalling.
func (s sourceRestorer) SignalAddTrack(q *livekit.AddTrackRequest) proto.Message {
	if q.Source == noSource {
		q.Source = livekit.TrackSource_UNKNOWN
	}
	return s.Signalling.SignalAddTrack(q)
}

// installSourceRestorer must run during the join, after the SDK has created its encoder and before other goroutines use it.
func installSourceRestorer(room *lksdk.Room) {
	if s := sdkhook.Signalling.Of(room); s != nil {
		*s = sourceRestorer{*s}
	}
}

// trackOptions returns the name, source and features under which a local track is published. allowed lists the sources
// that the puppet may publish; empty means all.
func trackOptions(pub bridge.Publication, t bridge.Track, allowed []livekit.TrackSource) lksdk.TrackPublicationOptions {
	o := [2][2]lksdk.TrackPublicationOptions{
		{{Name: "microphone", Source: livekit.TrackSource_MICROPHONE}, {Name: "camera", Source: livekit.TrackSource_CAMERA}},
		{{Name: "screen sound", Source: livekit.TrackSource_SCREEN_SHARE_AUDIO}, {Name: "screen", Source: livekit.TrackSource_SCREEN_SHARE}},
	}[pub.Source&1][t&1]
	info := readDescription(pub, t)
	if info == nil {
		return o
	}
	o.Name, o.Stream = info.Name, info.Stream
	o.Stereo = slices.Contains(info.AudioFeatures, livekit.AudioTrackFeature_TF_STEREO)
	o.DisableDTX = slices.Contains(info.AudioFeatures, livekit.AudioTrackFeature_TF_NO_DTX)
	if info.Source == livekit.TrackSource_UNKNOWN && (len(allowed) == 0 || slices.Contains(allowed, info.Source)) {
		o.Source = noSource
	}
	return o
}
