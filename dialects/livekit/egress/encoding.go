package egress

import (
	"cmp"
	"fmt"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// encodedRequest is a request with encoding options.
type encodedRequest interface {
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
}

// presets has the video options of each preset (livekit_egress.proto).
var presets = map[livekit.EncodingOptionsPreset]recording.Encoding{
	livekit.EncodingOptionsPreset_H264_720P_30:           {Width: 1280, Height: 720, FrameRate: 30, VideoBitrate: 3000},
	livekit.EncodingOptionsPreset_H264_720P_60:           {Width: 1280, Height: 720, FrameRate: 60, VideoBitrate: 4500},
	livekit.EncodingOptionsPreset_H264_1080P_30:          {Width: 1920, Height: 1080, FrameRate: 30, VideoBitrate: 4500},
	livekit.EncodingOptionsPreset_H264_1080P_60:          {Width: 1920, Height: 1080, FrameRate: 60, VideoBitrate: 6000},
	livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_30:  {Width: 720, Height: 1280, FrameRate: 30, VideoBitrate: 3000},
	livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_60:  {Width: 720, Height: 1280, FrameRate: 60, VideoBitrate: 4500},
	livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_30: {Width: 1080, Height: 1920, FrameRate: 30, VideoBitrate: 4500},
	livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_60: {Width: 1080, Height: 1920, FrameRate: 60, VideoBitrate: 6000},
}

var h264Profiles = map[livekit.VideoCodec]string{
	livekit.VideoCodec_DEFAULT_VC: "", livekit.VideoCodec_H264_BASELINE: "baseline", livekit.VideoCodec_H264_MAIN: "main", livekit.VideoCodec_H264_HIGH: "high",
}

var audioCodecs = map[recording.Format]livekit.AudioCodec{
	recording.MP4: livekit.AudioCodec_AAC, recording.Ogg: livekit.AudioCodec_OPUS, recording.MP3: livekit.AudioCodec_AC_MP3,
}

// LiveKit's defaults and this server's limit for streams.
const (
	streamKeyFrameSeconds = 4
	streamAudioBitrate    = 128 // kbit/s
	maxStreamFrameRate    = 30
)

// setEncoding must be called after the outputs are set. The recorder checks the ranges.
func (s *egressSpec) setEncoding(q encodedRequest) error {
	preset, known := presets[q.GetPreset()]
	if !known {
		return api.ErrUnimplemented("preset")
	}
	s.Encoding = preset
	if a := q.GetAdvanced(); a != nil {
		if err := s.checkAdvanced(a); err != nil {
			return err
		}
		s.Encoding = recording.Encoding{
			Width: cmp.Or(int(a.GetWidth()), preset.Width), Height: cmp.Or(int(a.GetHeight()), preset.Height), FrameRate: int(a.GetFramerate()),
			VideoBitrate: int(a.GetVideoBitrate()), KeyFrameSeconds: a.GetKeyFrameInterval(), Profile: h264Profiles[a.GetVideoCodec()],
			AudioBitrate: int(a.GetAudioBitrate()), SampleRate: int(a.GetAudioFrequency()),
		}
	}
	if !s.IsStream() {
		return nil
	}
	return s.setStreamEncoding(preset)
}

func (s *egressSpec) checkAdvanced(a *livekit.EncodingOptions) error {
	_, known := h264Profiles[a.GetVideoCodec()]
	switch audio := a.GetAudioCodec(); {
	case !known:
		return api.ErrUnimplemented("advanced.video_codec other than H.264")
	case s.IsStream() && audio != livekit.AudioCodec_DEFAULT_AC && audio != livekit.AudioCodec_AAC:
		return api.ErrUnimplemented("advanced.audio_codec other than AAC in a stream or in segments")
	case s.HasFile() && audio != livekit.AudioCodec_DEFAULT_AC && audio != audioCodecs[s.Format]:
		return api.ErrUnimplemented("advanced.audio_codec other than " + audioCodecs[s.Format].String() + " in this file type")
	case cmp.Or(a.GetDepth(), 24) != 24:
		return api.ErrUnimplemented("advanced.depth other than 24")
	case s.Format == recording.Ogg && (a.GetAudioBitrate() != 0 || cmp.Or(a.GetAudioFrequency(), 48000) != 48000):
		return api.ErrUnimplemented("advanced.audio_bitrate or audio_frequency in an OGG file")
	}
	return nil
}

// setStreamEncoding fills in LiveKit's defaults, because those of the recorder differ.
func (s *egressSpec) setStreamEncoding(preset recording.Encoding) error {
	e := &s.Encoding
	e.FrameRate, e.VideoBitrate = cmp.Or(e.FrameRate, preset.FrameRate), cmp.Or(e.VideoBitrate, preset.VideoBitrate)
	if e.FrameRate > maxStreamFrameRate {
		return api.ErrUnimplemented(fmt.Sprint("a preset or advanced.framerate above ", maxStreamFrameRate, " frames per second in a stream or in segments"))
	}
	e.KeyFrameSeconds = cmp.Or(e.KeyFrameSeconds, streamKeyFrameSeconds) // a segment requests its own key frame
	e.Profile, e.AudioBitrate = cmp.Or(e.Profile, "main"), cmp.Or(e.AudioBitrate, streamAudioBitrate)
	return nil
}
