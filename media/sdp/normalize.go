package sdp

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dragoman/bridge"
)

// Normalized is a client's description in modern form.
type Normalized struct {
	// Text is in Unified Plan with CRLF line ends. Every m-line has a mid, a direction, defined codecs, and
	// DTLS-SRTP or SCTP over DTLS. The client's m-lines keep their positions.
	Text string
	// Dropped lists the parts that were removed, for the log.
	Dropped []string
	// NotBundled counts the m-lines that were rejected because they are in no BUNDLE group.
	NotBundled int
	// Summary is the parsed Text.
	Summary Summary
	form    form
}

// Normalize converts a client's offer to modern form, or returns bridge.BadRequest. It accepts an offer whose
// m-lines are all rejected.
func Normalize(raw string) (Normalized, error) { return LimitsFor(0).Normalize(raw) }

// Normalize is the function Normalize with these limits.
func (lim Limits) Normalize(raw string) (Normalized, error) { return lim.normalize(raw, nil) }

// NormalizeAnswer converts a client's answer to modern form. Mids and m-lines that legacy clients omit are taken
// from offer, the local offer as it was sent. All m-lines may be rejected; see Media.Rejected. It returns
// bridge.Internal if offer cannot be parsed.
func NormalizeAnswer(raw, offer string) (Normalized, error) {
	return LimitsFor(0).NormalizeAnswer(raw, offer)
}

// NormalizeAnswer is the function NormalizeAnswer with these limits.
func (lim Limits) NormalizeAnswer(raw, offer string) (Normalized, error) {
	ours, err := parseOutline(offer)
	if err != nil {
		return Normalized{}, &bridge.Error{Code: bridge.Internal, Err: fmt.Errorf("parse the local offer: %w", err)}
	}
	return lim.normalize(raw, ours)
}

// normalizer holds the state of one normalization.
type normalizer struct {
	*description
	offer   *description // the outline of the offer being answered; nil when normalizing an offer
	limits  Limits
	form    form
	dropped []string

	notBundled int
}

// steps lists the fixes in dependency order.
var steps = []struct {
	session func(*normalizer) error
	media   func(*normalizer, *section)
}{
	{session: (*normalizer).fixHeader},
	{session: (*normalizer).assignMids},          // missing before Firefox 38 and in munged SDP
	{session: (*normalizer).alignWithOffer},      // match an answer to its offer
	{media: (*normalizer).rejectUnsupported},     // m-lines of other protocols: old RTP data channels, fax
	{session: (*normalizer).inheritSessionAttrs}, // from the session to m-lines that have none of their own (RFC 8839)
	{media: (*normalizer).pruneCodecs},           // undefined payload types (dialects/spreed/PROTOCOL.md 12.1)
	{media: (*normalizer).updateProfile},         // RTP/SAVPF, DTLS/SCTP 5000
	{media: (*normalizer).removeObsolete},        // SDES keys, google-ice
	{media: (*normalizer).pruneExtensions},
	{media: (*normalizer).splitTracks}, // plan B
	{session: (*normalizer).fixBundle}, // clients without BUNDLE keep one m-line, audio if possible
	{media: (*normalizer).pruneCandidates},
	{session: (*normalizer).fixTransport}, // move the transport attributes to the first bundled m-line
}

func (lim Limits) normalize(raw string, offer *description) (Normalized, error) {
	if err := lim.checkSize(raw); err != nil {
		return Normalized{}, err
	}
	d, err := lim.parse(unwrap(raw))
	if err == nil {
		err = checkLevels(d, len(raw))
	}
	if err != nil {
		return Normalized{}, err
	}
	if len(d.media) == 0 {
		return Normalized{}, bridge.Errorf(bridge.BadRequest, "the session description has no media")
	}
	nz := &normalizer{description: d, offer: offer, limits: lim, form: formOf(d)}
	for _, step := range steps {
		if step.session != nil {
			if err := step.session(nz); err != nil {
				return Normalized{}, err
			}
			continue
		}
		for _, s := range slices.Clone(nz.media) {
			step.media(nz, s)
		}
	}
	text := nz.String()
	if err := lim.checkSize(text); err != nil {
		return Normalized{}, err
	}
	return Normalized{Text: text, Dropped: nz.dropped, NotBundled: nz.notBundled, Summary: nz.summary(), form: nz.form}, nil
}

// drop records a removed part, up to a limit.
func (nz *normalizer) drop(s *section, what string) {
	const most = 32
	if len(nz.dropped) < most {
		nz.dropped = append(nz.dropped, fmt.Sprintf("%.60s of m-line %d (%.20s)", what, slices.Index(nz.media, s), s.kind))
	}
}

// fixHeader fixes the o=, s=, b= and c= lines.
func (nz *normalizer) fixHeader() error {
	if !origin(nz.origin) {
		nz.origin = "- 0 0 IN IP4 127.0.0.1"
	}
	if nz.name == "" {
		nz.name = "-"
	}
	for _, at := range nz.bodies() {
		at.bands = slices.DeleteFunc(at.bands, func(b string) bool { return !band(b) })
	}
	for _, m := range nz.media {
		switch {
		case connection(m.conn):
		case connection(nz.conn):
			m.conn = nz.conn
		default:
			m.conn = anywhere
		}
	}
	nz.conn = ""
	return nil
}

const anywhere = "IN IP4 0.0.0.0"

// bodies returns the session's level and those of the m-lines.
func (d *description) bodies() []*body {
	all := []*body{&d.body}
	for _, m := range d.media {
		all = append(all, &m.body)
	}
	return all
}

func origin(text string) bool {
	f := strings.Fields(text)
	if len(f) != 6 {
		return false
	}
	_, err1 := strconv.ParseUint(f[1], 10, 64)
	_, err2 := strconv.ParseUint(f[2], 10, 64)
	return err1 == nil && err2 == nil && connection(strings.Join(f[3:], " "))
}

func connection(text string) bool {
	f := strings.Fields(text)
	return len(f) == 3 && f[0] == "IN" && (f[1] == "IP4" || f[1] == "IP6") && !strings.Contains(f[2], "/")
}

func band(text string) bool {
	kind, number, _ := strings.Cut(text, ":")
	_, err := strconv.ParseUint(number, 10, 64)
	return err == nil && slices.Contains([]string{"CT", "AS", "TIAS", "RS", "RR"}, kind)
}

// alignWithOffer gives an answer the m-lines and mids of its offer. M-lines missing at the end are added as
// rejected.
func (nz *normalizer) alignWithOffer() error {
	if nz.offer == nil {
		return nil
	}
	if len(nz.media) > len(nz.offer.media) {
		return bridge.Errorf(bridge.BadRequest, "the answer has more m-lines than the offer")
	}
	for i, ours := range nz.offer.media {
		if i == len(nz.media) {
			nz.media = append(nz.media, &section{kind: ours.kind, proto: ours.proto, formats: ours.formats, body: body{conn: anywhere}})
			nz.form.media = append(nz.form.media, lineForm{})
		}
		if nz.media[i].kind != ours.kind {
			return bridge.Errorf(bridge.BadRequest, "the answer has %.20s where the offer has %.20s", nz.media[i].kind, ours.kind)
		}
		if ours.mid() != "" {
			nz.rename(nz.media[i], ours.mid())
		}
	}
	return nil
}

// rename gives an m-line another mid, also in its group.
func (nz *normalizer) rename(s *section, mid string) {
	old := s.mid()
	s.set("mid", mid)
	for i, a := range nz.attrs {
		if old != "" && old != mid && a.key == "group" {
			f := strings.Fields(a.value)
			if at := slices.Index(f, old); at > 0 {
				f[at] = mid
				nz.attrs[i].value = strings.Join(f, " ")
			}
		}
	}
}

// inheritSessionAttrs copies session-level attributes to the m-lines that lack them.
func (nz *normalizer) inheritSessionAttrs() error {
	setup := "actpass"
	if nz.offer != nil {
		setup = "active" // the default for an answer (RFC 4145, 4)
	}
	for _, at := range nz.bodies() {
		if v, ok := at.get("setup"); ok && !slices.Contains([]string{"actpass", "active", "passive"}, v) {
			at.remove("setup")
		}
	}
	for _, m := range nz.media {
		if v, ok := m.get("setup"); ok {
			setup = v
			break
		}
	}
	keys := [][]string{{"ice-ufrag", "ice-pwd"}, {"fingerprint"}, {"setup"}, {"extmap"}}
	for _, m := range nz.media {
		if m.rtp() {
			m.setDirection(m.direction(nz.body))
		}
		for _, group := range keys {
			if _, ok := m.get(group[0]); ok {
				continue
			}
			for _, key := range group {
				for _, v := range nz.all(key) {
					m.add(key, v)
				}
			}
		}
		if _, ok := m.get("setup"); !ok {
			m.add("setup", setup)
		}
	}
	for _, group := range keys {
		nz.remove(group...)
	}
	nz.attrs = slices.DeleteFunc(nz.attrs, isDirection)
	return nil
}

// rejectUnsupported rejects an m-line with an unsupported protocol. It stays in the SDP, so that later m-lines
// keep their positions.
func (nz *normalizer) rejectUnsupported(s *section) {
	data := s.kind == "application" && strings.HasSuffix(s.proto, "DTLS/SCTP")
	if data || s.rtp() && strings.Contains("/"+s.proto+"/", "/RTP/") {
		return
	}
	nz.drop(s, s.proto)
	nz.form.media[slices.Index(nz.media, s)].foreign = true
	mid := s.mid()
	*s = section{kind: "application", proto: "UDP/DTLS/SCTP", body: body{conn: anywhere}}
	if mid != "" {
		s.add("mid", mid)
	}
}

// validID reports whether s is a valid mid or rid: one word, short enough for a header extension (RFC 8285, 4.3).
func validID(s string) bool {
	const longest = 255
	return s != "" && len(s) <= longest && !strings.ContainsFunc(s, unicode.IsSpace)
}

// assignMids gives every m-line a mid, taken from the BUNDLE group where possible.
func (nz *normalizer) assignMids() error {
	taken := map[string]bool{}
	for _, m := range nz.media {
		mid := m.mid()
		if !validID(mid) || taken[mid] {
			m.remove("mid")
			continue
		}
		taken[mid] = true
	}
	group := nz.bundle()
	for i, m := range nz.media {
		names := []string{m.kind, strconv.Itoa(i)}
		if m.kind == "application" {
			names[0] = "data"
		}
		if i < len(group) {
			names = append(names, group[i])
		}
		names = slices.DeleteFunc(names, func(n string) bool { return !validID(n) || !slices.Contains(group, n) })
		for n := i; m.mid() == ""; n++ {
			names = append(names, strconv.Itoa(n))
			if at := slices.IndexFunc(names, func(n string) bool { return !taken[n] }); at >= 0 {
				m.add("mid", names[at])
				taken[names[at]] = true
			}
		}
		if i < len(nz.form.media) {
			nz.form.media[i].normalizedMid = m.mid()
		}
	}
	return nil
}

// updateProfile rewrites the protocol names as in RFC 8834 and RFC 8841.
func (nz *normalizer) updateProfile(s *section) {
	if s.rtp() {
		s.proto = "UDP/TLS/RTP/SAVPF"
		return
	}
	port := s.sctpPort()
	s.proto, s.formats = "UDP/DTLS/SCTP", []string{"webrtc-datachannel"}
	s.remove("sctpmap")
	s.set("sctp-port", strconv.Itoa(port))
}

// removeObsolete removes attributes that DTLS-SRTP and RFC 8445 have replaced.
func (nz *normalizer) removeObsolete(s *section) {
	s.remove("crypto", "zrtp-hash")
	for _, at := range []*body{&nz.body, &s.body} {
		if options, ok := at.get("ice-options"); ok {
			f := slices.DeleteFunc(strings.Fields(options), func(o string) bool { return o == "google-ice" })
			if at.set("ice-options", strings.Join(f, " ")); len(f) == 0 {
				at.remove("ice-options")
			}
		}
	}
}

// pruneExtensions removes invalid a=extmap lines.
func (nz *normalizer) pruneExtensions(s *section) {
	s.attrs = slices.DeleteFunc(s.attrs, func(a attr) bool {
		if a.key != "extmap" {
			return false
		}
		f := strings.Fields(a.value)
		if len(f) < 2 {
			return true
		}
		number, direction, narrowed := strings.Cut(f[0], "/")
		id, err := strconv.ParseUint(number, 10, 8)
		_, err2 := url.Parse(f[1])
		return err != nil || err2 != nil || id < 1 || id > 246 || narrowed && !isDirection(attr{key: direction})
	})
}
