package codec

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"dragoman/media/forward"
)

// h264Order lists the H.264 profiles, simplest first: constrained baseline, baseline, main, constrained high, high
// and high 4:4:4 predictive. A decoder also accepts the profiles before its own.
var h264Order = []string{"42e0", "4200", "4d00", "640c", "6400", "f400"}

// h264Profile returns the entry of h264Order that a profile-level-id means (RFC 6184, table 5), or "".
func h264Profile(id string) string {
	const set0, set1, set4And5 = 0x80, 0x40, 0x0c // constraint flags
	if len(id) < 4 {
		return ""
	}
	flags, err := strconv.ParseUint(id[2:4], 16, 8)
	if err != nil {
		return ""
	}
	for _, p := range []struct {
		idc     string
		flags   uint64
		profile string
	}{
		{"42", set1, "42e0"},
		{"4d", set0, "42e0"},
		{"58", set0 | set1, "42e0"},
		{"42", 0, "4200"},
		{"58", set0, "4200"},
		{"4d", 0, "4d00"},
		{"64", set4And5, "640c"},
		{"64", 0, "6400"},
		{"f4", 0, "f400"},
	} {
		if id[:2] == p.idc && flags&p.flags == p.flags {
			return p.profile
		}
	}
	return ""
}

// h264Decoder returns the payload type of the simplest negotiated format whose decoder accepts f, or NoFormat. A
// decoder for packetization mode 1 also accepts the single NAL units of mode 0.
func h264Decoder(f *Format, negotiated forward.Formats) uint8 {
	profile, mode, _ := strings.Cut(f.profile, "/")
	for _, mode := range []string{mode, "1"} {
		for _, better := range h264Order[slices.Index(h264Order, profile):] {
			for i := range Formats {
				if negotiated[i] != forward.NoFormat && Formats[i].hasH264Profile(better, mode) {
					return negotiated[i]
				}
			}
		}
	}
	return forward.NoFormat
}

// H264Spec returns the properties of a layer in this format, which must be one of H.264.
func (f *Format) H264Spec(sprop string) forward.H264Spec {
	_, mode, _ := strings.Cut(f.profile, "/")
	return forward.H264Spec{Sprop: sprop, SingleNAL: mode == "0", FormatOf: func(idc, constraints byte) (int, bool) {
		return findH264Format(h264Profile(hex.EncodeToString([]byte{idc, constraints})), mode)
	}}
}

// findH264Format returns the index of the simplest format whose decoder accepts a profile in a packetization mode.
func findH264Format(profile, mode string) (int, bool) {
	at := slices.Index(h264Order, profile)
	if at < 0 {
		return 0, false
	}
	for _, better := range h264Order[at:] {
		for _, mode := range []string{mode, "1"} {
			if i := slices.IndexFunc(Formats[:], func(f Format) bool { return f.hasH264Profile(better, mode) }); i >= 0 {
				return i, true
			}
		}
	}
	return 0, false
}

// Sprop returns the H.264 parameter sets in format parameters (RFC 6184, 8.1), or "".
func Sprop(params string) string { return strings.Clone(rawParam(params, "sprop-parameter-sets", "")) }

func (f *Format) hasH264Profile(profile, mode string) bool {
	ownProfile, ownMode, _ := strings.Cut(f.profile, "/")
	return ownProfile == profile && ownMode == mode
}
