package whip

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// kindNames returns the media types of m-lines, indexed by bridge.Track.
func kindNames() []string { return []string{"audio", "video"} }

// offeredKinds returns the tracks that an encoder sends or a player receives (RFC 9725, 4.4.2).
func offeredKinds(offer bridge.SDP, play bool) (k dialects.Kinds, err error) {
	if !strings.HasPrefix(string(offer), "v=0") {
		return k, bridge.Errorf(bridge.BadRequest, "the body is not an SDP offer")
	}
	uses, verb := sdpscan.Section.Sends, "sends"
	if play {
		uses, verb = sdpscan.Section.Receives, "receives"
	}
	for m := range sdpscan.Media(offer) {
		t := slices.Index(kindNames(), m.Kind)
		switch {
		case t < 0 || !uses(m):
		case k[t]:
			return k, bridge.Errorf(bridge.NotSupported, "the offer has more than one %s track", m.Kind)
		default:
			k[t] = true
		}
	}
	if k.None() {
		return k, bridge.Errorf(bridge.BadRequest, "the offer %s neither audio nor video", verb)
	}
	return k, nil
}

// acceptedKinds returns the tracks that an answer does not reject.
func acceptedKinds(answer bridge.SDP) (k dialects.Kinds) {
	k[bridge.Audio], k[bridge.Video] = sdpscan.Kinds(answer, func(m sdpscan.Section) bool { return !m.Rejected() })
	return k
}

func errNoCodec(kind string) error {
	return bridge.Errorf(bridge.NotSupported, "cannot negotiate %s: the offer must use BUNDLE, with Opus, and H.264, VP8, VP9 or AV1", kind)
}
