package transcript

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge/sdpscan"
)

// Wish is the argument of {"$sdp":{…}} in a sent message. It specifies the SDP to generate. In a Stage a real peer
// connection creates the SDP; otherwise it is a dummy that a server can parse but not connect to.
//
// An answer responds to the offer captured as Of, or else to the last offer that the connection received. Each of
// its m-lines has the counterpart of the offered direction, unless Audio, Video or Application override it. An
// offer has the m-lines that are specified; Application "yes" offers data channels.
type Wish struct {
	Type                      string // "offer" or "answer"
	Of                        string
	Audio, Video, Application string // sendrecv, sendonly, recvonly, inactive, rejected; application: yes, rejected
	Screen                    string // like Video, for a second video m-line
	Stream                    string // MediaStream id; default "stream"
	Escaped                   bool   // percent-escape the SDP like JavaScript's escape
	Candidates                bool   // include one host candidate
	Name                      string // names the peer connection, if a client has several
	Unconnected               bool   // the peer connection is negotiated, but never connects
}

// directions maps each offered direction to the direction of the answer.
var directions = map[string]string{
	"sendrecv": "sendrecv", "sendonly": "recvonly", "recvonly": "sendonly", "inactive": "inactive", "rejected": "rejected",
}

func wishOf(arg any) (w Wish, err error) {
	b, err := EncodeJSON(arg)
	if err != nil {
		return w, err
	}
	if err := decodeStrict(b, &w); err != nil {
		return w, fmt.Errorf("$sdp: %w", err)
	}
	if w.Type != "offer" && w.Type != "answer" {
		return w, errors.New(`$sdp: type must be "offer" or "answer"`)
	}
	for _, d := range []string{w.Audio, w.Video, w.Screen} {
		if _, ok := directions[d]; d != "" && !ok {
			return w, fmt.Errorf("$sdp: unknown direction %q", d)
		}
	}
	if !slices.Contains([]string{"", "yes", "rejected"}, w.Application) {
		return w, errors.New(`$sdp: application must be "yes" or "rejected"`)
	}
	return w, nil
}

// direction returns the requested direction for a kind of m-line.
func (w Wish) direction(kind string) string {
	switch kind {
	case "audio":
		return w.Audio
	case "video":
		return w.Video
	case "application":
		return w.Application
	}
	return "rejected"
}

// dummyTransport holds the transport attributes of a dummy peer. The fingerprint matches no certificate.
const dummyTransport = "a=ice-ufrag:nobody\r\na=ice-pwd:nobodynobodynobodynobody\r\n" +
	"a=fingerprint:sha-256 00:11:22:33:44:55:66:77:88:99:AA:BB:CC:DD:EE:FF:00:11:22:33:44:55:66:77:88:99:AA:BB:CC:DD:EE:FF\r\n"

// DummyCandidate is the ICE candidate of a dummy peer.
const DummyCandidate = "candidate:1 1 udp 2130706431 127.0.0.1 9 typ host"

// Answer returns a dummy peer's answer to an offer.
func (w Wish) Answer(offer string) (string, error) {
	sections, err := parseSDP(Unescape(offer))
	if err != nil {
		return "", fmt.Errorf("cannot answer an invalid SDP offer: %w", err)
	}
	var body strings.Builder
	var bundle []string
	seen := false
	for _, s := range sections {
		direction := w.direction(s.Kind)
		if s.Kind == "video" {
			if seen {
				direction = w.Screen
			}
			seen = true
		}
		if direction == "" {
			direction = directions[s.direction()]
		}
		if direction != "rejected" && s.Value("mid") != "" {
			bundle = append(bundle, s.Value("mid"))
		}
		w.writeSection(&body, s, direction, "active")
	}
	return w.finish(bundle, body.String()), nil
}

// Offer returns a dummy peer's offer.
func (w Wish) Offer() string {
	var body strings.Builder
	var bundle []string
	const video = "m=video 9 UDP/TLS/RTP/SAVPF 96\na=rtpmap:96 VP8/90000\n"
	const template = "m=audio 9 UDP/TLS/RTP/SAVPF 111\na=rtpmap:111 opus/48000/2\n" + video +
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\na=sctp-port:5000\n" + video
	for i, s := range slices.Collect(sdpscan.Media(template)) {
		direction := w.direction(s.Kind)
		if i == 3 {
			direction = w.Screen
		}
		if direction == "" {
			continue
		}
		mid := fmt.Sprint(len(bundle))
		bundle = append(bundle, mid)
		s.Lines += sdpscan.Lines("a=mid:" + mid)
		w.writeSection(&body, section{s}, direction, "actpass")
	}
	return w.finish(bundle, body.String())
}

func (w Wish) finish(bundle []string, body string) string {
	text := "v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\n"
	if len(bundle) > 0 {
		text += "a=group:BUNDLE " + strings.Join(bundle, " ") + "\r\n"
	}
	text += body
	if w.Escaped {
		return Escape(text)
	}
	return text
}

// writeSection writes the counterpart of a section, with its preferred codec only.
func (w Wish) writeSection(b *strings.Builder, s section, direction, setup string) {
	port := "9"
	if direction == "rejected" {
		port = "0"
	}
	format := s.preferredFormat()
	fmt.Fprintf(b, "m=%s %s %s %s\r\nc=IN IP4 0.0.0.0\r\n", s.Kind, port, s.Proto, format)
	if mid := s.Value("mid"); mid != "" {
		fmt.Fprintf(b, "a=mid:%s\r\n", mid)
	}
	if direction == "rejected" {
		return
	}
	b.WriteString(dummyTransport)
	fmt.Fprintf(b, "a=setup:%s\r\n", setup)
	if w.Candidates {
		b.WriteString("a=" + DummyCandidate + "\r\n")
	}
	if s.Kind == "application" {
		for _, name := range []string{"sctp-port", "sctpmap"} {
			if v := s.Value(name); v != "" {
				fmt.Fprintf(b, "a=%s:%s\r\n", name, v)
			}
		}
		return
	}
	fmt.Fprintf(b, "a=rtcp-mux\r\na=%s\r\n", direction)
	if _, mapping := s.codec(format); mapping != "" {
		fmt.Fprintf(b, "a=rtpmap:%s %s\r\n", format, mapping)
	}
	if strings.HasPrefix(direction, "send") {
		fmt.Fprintf(b, "a=msid:%s %s\r\na=ssrc:%d cname:nobody\r\n", cmp.Or(w.Stream, "stream"), s.Kind, 1000+len(s.Kind))
	}
}

// preferredFormat returns the payload type of Opus or VP8 if offered, or else the first payload type.
func (s section) preferredFormat() string {
	for _, f := range s.Formats {
		if name, _ := s.codec(f); name == "opus" || name == "VP8" {
			return f
		}
	}
	if len(s.Formats) == 0 {
		return ""
	}
	return s.Formats[0]
}
