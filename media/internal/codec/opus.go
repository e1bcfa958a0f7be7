package codec

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

// param returns the value of a format parameter in lower case, or missing.
func param(params, key, missing string) string {
	return strings.ToLower(rawParam(params, key, missing))
}

// rawParam is param for a value whose case matters.
func rawParam(params, key, missing string) string {
	for p := range strings.SplitSeq(params, ";") {
		if k, v, ok := strings.Cut(strings.TrimSpace(p), "="); ok && strings.EqualFold(k, key) {
			return strings.TrimSpace(v)
		}
	}
	return missing
}

// setFlag sets a format parameter to 1, or removes it.
func setFlag(params, key string, on bool) string {
	all := slices.DeleteFunc(strings.Split(params, ";"), func(p string) bool {
		k, _, _ := strings.Cut(strings.TrimSpace(p), "=")
		return k == "" || strings.EqualFold(k, key)
	})
	if on {
		all = append(all, key+"=1")
	}
	return strings.Join(all, ";")
}

func isOpus(c sdp.Codec) bool { return strings.EqualFold(c.Name, Formats[Opus].Name) }

// RequestOpus sets the Opus parameters (RFC 7587, 6.1) of a local m-line on which the client sends. The codecs
// have the client's parameters if it has sent any: usedtx=0 turns DTX off, and sprop-stereo=1 turns stereo on.
func RequestOpus(codecs []sdp.Codec, o bridge.AudioOptions) {
	if o.NoRED { // RED stays negotiated for the other direction; clients send it only if it comes first
		if i := slices.IndexFunc(codecs, func(c sdp.Codec) bool { return strings.EqualFold(c.Name, "red") }); i >= 0 {
			red := codecs[i]
			copy(codecs[i:], codecs[i+1:])
			codecs[len(codecs)-1] = red
		}
	}
	for i, c := range codecs {
		if !isOpus(c) {
			continue
		}
		params := setFlag(c.Params, "usedtx", !o.NoDTX && param(c.Params, "usedtx", "1") != "0")
		if o.Stereo || param(params, "sprop-stereo", "0") == "1" {
			params = setFlag(params, "stereo", true)
		}
		codecs[i].Params = params
	}
}

// AnnounceStereo marks Opus as stereo on a local m-line on which the server sends.
func AnnounceStereo(codecs []sdp.Codec) {
	if i := slices.IndexFunc(codecs, isOpus); i >= 0 {
		codecs[i].Params = setFlag(codecs[i].Params, "sprop-stereo", true)
	}
}

// RequestsStereo reports whether a local m-line asks the client for stereo.
func RequestsStereo(m sdp.Media) bool {
	c, _ := m.Codec(Formats[Opus].Name)
	return param(c.Params, "stereo", "0") == "1"
}
