// Package codec lists the formats and header extensions that the engine negotiates, and maps them to the payload
// types and IDs of an SDP.
package codec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/sdp"
)

// Format is a codec with its parameters, as it is negotiated.
type Format struct {
	Name     string // RFC 4855
	Kind     webrtc.RTPCodecType
	Rate     int
	channels int
	Params   string
	profile  string // the part of Params that must match on both sides
	PT, rtx  uint8  // default payload types in local offers; rtx 0: none
	Codec    forward.Codec
}

// Formats lists the supported formats, in order of preference. Package forward knows a
// format by its index. Read-only.
var Formats = [...]Format{
	{Name: "opus", Kind: webrtc.RTPCodecTypeAudio, Rate: 48000, channels: 2, Params: "minptime=10;useinbandfec=1", PT: 111},
	{Name: "G722", Kind: webrtc.RTPCodecTypeAudio, Rate: 8000, PT: 9},
	{Name: "PCMU", Kind: webrtc.RTPCodecTypeAudio, Rate: 8000, PT: 0},
	{Name: "PCMA", Kind: webrtc.RTPCodecTypeAudio, Rate: 8000, PT: 8},
	{Name: "VP8", Kind: webrtc.RTPCodecTypeVideo, Rate: 90000, PT: 96, rtx: 97, Codec: forward.VP8},
	h264("42e01f", 1, 102), h264("42e01f", 0, 104),
	h264("42001f", 1, 106), h264("42001f", 0, 108),
	h264("4d001f", 1, 112), h264("4d001f", 0, 116), h264("640c1f", 1, 114),
	h264("64001f", 1, 118), h264("64001f", 0, 120), h264("f4001f", 1, 122),
	{Name: "VP9", Kind: webrtc.RTPCodecTypeVideo, Rate: 90000, Params: "profile-id=0", profile: "0", PT: 98, rtx: 99, Codec: forward.VP9},
	{Name: "VP9", Kind: webrtc.RTPCodecTypeVideo, Rate: 90000, Params: "profile-id=2", profile: "2", PT: 100, rtx: 101, Codec: forward.VP9},
	{Name: "AV1", Kind: webrtc.RTPCodecTypeVideo, Rate: 90000, profile: "0", PT: 45, rtx: 46, Codec: forward.AV1},
}

// VP8 is the index of VP8 in Formats.
var VP8 = slices.IndexFunc(Formats[:], func(f Format) bool { return f.Codec == forward.VP8 })

func h264(profile string, mode int, pt uint8) Format {
	f := Format{
		Name: "H264", Kind: webrtc.RTPCodecTypeVideo, Rate: 90000, Codec: forward.H264, PT: pt, rtx: pt + 1,
		Params: fmt.Sprintf("level-asymmetry-allowed=1;packetization-mode=%d;profile-level-id=%s", mode, profile),
	}
	f.profile = f.profileOf(f.Params)
	return f
}

// profileOf returns the part of the format parameters that must match on both sides.
func (f *Format) profileOf(params string) string {
	switch f.Codec {
	case forward.VP9:
		return param(params, "profile-id", "0")
	case forward.AV1:
		return param(params, "profile", "0")
	case forward.H264: // RFC 6184, 8.1: without, it is the baseline profile
		return h264Profile(param(params, "profile-level-id", "42000a")) + "/" + param(params, "packetization-mode", "0")
	}
	return ""
}

// Index returns the index in Formats of a negotiated codec, or false if it is not there.
func Index(c sdp.Codec) (int, bool) {
	i := slices.IndexFunc(Formats[:], func(f Format) bool {
		return strings.EqualFold(f.Name, c.Name) && f.Rate == c.Rate && f.profileOf(c.Params) == f.profile
	})
	return i, i >= 0
}

// Opus is the index of Opus in Formats; redPT is the payload type of RED in our offers.
const (
	Opus  = 0
	redPT = 63
)

// RedundantType returns an m-line's RED payload type (RFC 2198), and whether it has RED for Opus.
func RedundantType(m sdp.Media) (uint8, bool) {
	sound, ok := m.Codec(Formats[Opus].Name)
	red, there := m.Codec("red")
	pt, _, _ := strings.Cut(red.Params, "/")
	return red.Type, ok && there && red.Rate == sound.Rate && pt == strconv.Itoa(int(sound.Type))
}

// videoFeedback lists the RTCP feedback types (RFC 4585) supported for video.
var videoFeedback = []string{"nack", "nack pli", "ccm fir", "goog-remb", "transport-cc"}

// audioFeedback is the same for audio.
var audioFeedback = []string{"transport-cc"}

func (f *Format) feedback() []string {
	if f.Kind == webrtc.RTPCodecTypeAudio {
		return audioFeedback
	}
	return videoFeedback
}

// URIs of header extensions.
const (
	URILevel     = "urn:ietf:params:rtp-hdrext:ssrc-audio-level" // RFC 6464
	URITime      = "http://www.webrtc.org/experiments/rtp-hdrext/abs-send-time"
	URITransport = "http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01"
	URIMid       = "urn:ietf:params:rtp-hdrext:sdes:mid"                    // RFC 9143
	URIRID       = "urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id"          // RFC 8852
	URIRepaired  = "urn:ietf:params:rtp-hdrext:sdes:repaired-rtp-stream-id" // RFC 8852
)

// extensions lists the header extensions of each kind.
var extensions = map[string][]string{
	"audio": {URILevel, URIMid, URITime, URITransport},
	"video": {URIMid, URITime, URITransport, URIRID, URIRepaired},
}

// Allowed reports whether a peer that is limited to names has a format.
func (f *Format) Allowed(names []string) bool {
	return len(names) == 0 || slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, f.Name) })
}

// RTXTypes returns, for each format in f, the payload type of its retransmissions among
// codecs.
func RTXTypes(codecs []sdp.Codec, f forward.Formats) (out forward.Formats) {
	for i := range out {
		out[i] = forward.NoFormat
	}
	for _, c := range codecs {
		of, is := RTXTarget(c)
		for i := range out {
			if is && f[i] == of {
				out[i] = c.Type
			}
		}
	}
	return out
}

// RTXTarget returns the associated payload type of an RTX codec (RFC 4588, 8.6), or false for other codecs.
func RTXTarget(c sdp.Codec) (uint8, bool) {
	of, err := strconv.ParseUint(param(c.Params, "apt", ""), 10, 7)
	return uint8(of), err == nil && strings.EqualFold(c.Name, "rtx")
}

// PayloadTypes returns the client's payload type for each format. A decoder for an H.264 profile also accepts the
// simpler profiles. H.264 without parameters accepts every format: RFC 6184 makes it the baseline profile in mode 0,
// but GStreamer offers it for a decoder without restrictions.
func PayloadTypes(codecs []sdp.Codec) (out forward.Formats) {
	for i := range out {
		out[i] = forward.NoFormat
	}
	anyH264 := uint8(forward.NoFormat)
	for _, c := range codecs {
		n, ok := Index(c)
		if ok && out[n] == forward.NoFormat {
			out[n] = c.Type
		}
		if ok && Formats[n].Codec == forward.H264 && c.Params == "" {
			anyH264 = c.Type
		}
	}
	negotiated := out
	for i := range Formats {
		if Formats[i].Codec == forward.H264 {
			if out[i] = h264Decoder(&Formats[i], negotiated); out[i] == forward.NoFormat {
				out[i] = anyH264
			}
		}
	}
	return out
}

// ByName returns the index of a format such as "VP8" or "VP9;profile-id=2".
func ByName(kind webrtc.RTPCodecType, codec string) (int, error) {
	name, params, exact := strings.Cut(codec, ";")
	n := slices.IndexFunc(Formats[:], func(f Format) bool {
		if f.Kind != kind || !strings.EqualFold(f.Name, name) {
			return false
		}
		at, ok := Index(sdp.Codec{Name: name, Rate: f.Rate, Params: params})
		return !exact || ok && Formats[at].profile == f.profile
	})
	if n < 0 {
		return 0, bridge.Errorf(bridge.NotSupported, "unsupported codec %q", codec)
	}
	return n, nil
}

// DefaultTypes returns the payload types of our offers, which relays and outlets use too.
func DefaultTypes() (all forward.Formats) {
	for i := range all {
		all[i] = forward.NoFormat
	}
	for i := range Formats {
		all[i] = Formats[i].PT
	}
	return all
}

// CheckNames returns NotSupported if a name is not a supported codec.
func CheckNames(names []string) error {
	for _, n := range names {
		if !slices.ContainsFunc(Formats[:], func(f Format) bool { return f.Allowed([]string{n}) }) {
			return bridge.Errorf(bridge.NotSupported, "unsupported codec %q", n)
		}
	}
	return nil
}
