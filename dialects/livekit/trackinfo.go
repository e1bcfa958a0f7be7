package livekit

import (
	"cmp"
	"slices"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/dialects/livekit/internal/api"
)

// announcedInfo returns the TrackInfo of a track that a client announces.
//
//nolint:staticcheck // clients still read and write the deprecated fields
func announcedInfo(q *livekit.AddTrackRequest, sid, mime string) *livekit.TrackInfo {
	i := &livekit.TrackInfo{
		Sid: sid, Type: q.GetType(), Name: q.GetName(), Muted: q.GetMuted(), Width: q.GetWidth(), Height: q.GetHeight(),
		Source: q.GetSource(), Layers: sortedLayers(q.GetLayers()), Stream: streamOf(q), Encryption: q.GetEncryption(),
		DisableRed: q.GetDisableRed(), DisableDtx: q.GetDisableDtx(), Stereo: q.GetStereo(), BackupCodecPolicy: q.GetBackupCodecPolicy(),
		PacketTrailerFeatures: slices.Compact(slices.Sorted(slices.Values(q.GetPacketTrailerFeatures()))),
	}
	features := slices.Clone(q.GetAudioFeatures())
	if i.Stereo {
		features = append(features, livekit.AudioTrackFeature_TF_STEREO)
	}
	if i.DisableDtx {
		features = append(features, livekit.AudioTrackFeature_TF_NO_DTX)
	}
	i.AudioFeatures = knownFeatures(features)
	primary := &livekit.SimulcastCodecInfo{Cid: q.GetCid(), Layers: i.Layers}
	if all := q.GetSimulcastCodecs(); len(all) > 0 {
		primary.VideoLayerMode = all[0].GetVideoLayerMode()
		if len(all[0].GetLayers()) > 0 {
			primary.Layers = sortedLayers(all[0].GetLayers())
		}
	}
	if i.Type == livekit.TrackType_VIDEO && primary.VideoLayerMode == livekit.VideoLayer_MODE_UNUSED {
		primary.VideoLayerMode = livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM
		if mime == "video/VP9" || mime == "video/AV1" {
			primary.VideoLayerMode = livekit.VideoLayer_MULTIPLE_SPATIAL_LAYERS_PER_STREAM
		}
	}
	i.Simulcast = len(primary.Layers) > 1 && primary.VideoLayerMode != livekit.VideoLayer_MULTIPLE_SPATIAL_LAYERS_PER_STREAM
	i.Codecs = []*livekit.SimulcastCodecInfo{primary}
	api.SetMime(i, mime)
	return i
}

// streamOf returns the name of the stream that a track belongs to.
func streamOf(q *livekit.AddTrackRequest) string {
	if q.GetSource() == livekit.TrackSource_UNKNOWN {
		return cmp.Or(q.GetStream(), "unknown")
	}
	src, _ := placeOf(q)
	return cmp.Or(q.GetStream(), api.DefaultStreams[src])
}

// sortedLayers returns layers by quality, lowest first.
func sortedLayers(all []*livekit.VideoLayer) []*livekit.VideoLayer {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *livekit.VideoLayer) int { return cmp.Compare(a.GetQuality(), b.GetQuality()) })
}

// description returns the track's TrackInfo as the room stores it. It omits the mute state, which the room changes.
func (t *track) description() string {
	i := proto.CloneOf(t.info)
	i.Sid, i.Muted = "", false
	raw, _ := proto.MarshalOptions{Deterministic: true}.Marshal(i) // the strings were validated by the decoder
	return string(raw)
}
