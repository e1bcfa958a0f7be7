package whip

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// maxCredential is the maximum length of ice-ufrag and ice-pwd (RFC 8839, 5.4).
const maxCredential = 256

func newETag() string { return `"` + rand.Text() + `"` }

// patch applies trickled candidates or an ICE restart (RFC 9725, 4.3).
func (s *session) patch(ctx context.Context, q request) response {
	fragment := sdpscan.Lines(q.Fragment)
	switch {
	case !s.patches.Allow():
		s.service.limited.Add(1)
		return textResponse(http.StatusTooManyRequests, "too many PATCH requests (limits.rate)")
	case q.IfMatch == "":
		return textResponse(http.StatusPreconditionRequired, "the If-Match header is missing")
	case q.IfMatch != s.etag && strings.Trim(q.IfMatch, `"`) != "*":
		return textResponse(http.StatusPreconditionFailed, "If-Match does not name the current ICE session")
	case !fragment.Has("ice-ufrag") && !fragment.Has("candidate") && !fragment.Has("end-of-candidates"):
		return textResponse(http.StatusBadRequest, "the fragment has neither ICE credentials nor candidates")
	}
	res := response{Status: http.StatusNoContent}
	if ufrag := fragment.Value("ice-ufrag"); ufrag != "" && ufrag != sdpscan.Lines(s.offer).Value("ice-ufrag") {
		var err error
		if res, err = s.restartICE(ctx, ufrag, fragment.Value("ice-pwd")); err != nil {
			return errorResponse(err)
		}
	}
	for _, c := range fragment.Values("candidate") {
		// The RFC requires that a candidate which cannot be used is discarded silently.
		if err := s.peer.AddCandidate(ctx, bridge.Candidate{Text: "candidate:" + c, Index: -1}); err != nil {
			s.log.Debug("could not add ICE candidate", "err", err)
		}
	}
	return res
}

// restartICE applies the offer again with new credentials, and returns the new local credentials and candidates.
func (s *session) restartICE(ctx context.Context, ufrag, password string) (response, error) {
	if !validCredential(ufrag) || !validCredential(password) {
		return response{}, bridge.Errorf(bridge.BadRequest, "an ICE restart requires ice-ufrag and ice-pwd, each of at most %d printable ASCII characters", maxCredential)
	}
	offer := withCredentials(s.offer, ufrag, password)
	answer, err := s.peer.Answer(ctx, offer)
	if err != nil {
		return response{}, err
	}
	s.offer, s.etag = offer, newETag()
	return response{Status: http.StatusOK, Type: typeFragment, ETag: s.etag, Body: iceFragment(answer)}, nil
}

// validCredential reports whether a value can be written into an SDP line. It accepts more characters than the RFC.
func validCredential(value string) bool {
	return value != "" && len(value) <= maxCredential && !strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r > '~' })
}

// withCredentials returns an SDP with other ICE credentials and without candidates.
func withCredentials(sdp bridge.SDP, ufrag, password string) bridge.SDP {
	var b strings.Builder
	for line := range strings.Lines(string(sdp)) {
		switch name, _, _ := strings.Cut(strings.TrimSpace(line), ":"); name {
		case "a=ice-ufrag":
			b.WriteString(name + ":" + ufrag + "\r\n")
		case "a=ice-pwd":
			b.WriteString(name + ":" + password + "\r\n")
		case "a=candidate", "a=end-of-candidates":
		default:
			b.WriteString(line)
		}
	}
	return bridge.SDP(b.String())
}

// iceFragment returns the ICE parameters of an SDP up to the end of the first m-line with candidates (RFC 8840, 9).
func iceFragment(sdp bridge.SDP) string {
	var b strings.Builder
	complete := false
	for line := range strings.Lines(string(sdp)) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch isMedia := strings.HasPrefix(line, "m="); {
		case isMedia && complete:
			return b.String()
		case name == "a=candidate":
			complete = true
			fallthrough
		case isMedia, strings.HasPrefix(name, "a=ice-"), name == "a=group", name == "a=mid", name == "a=end-of-candidates":
			b.WriteString(line)
		}
	}
	return b.String()
}
