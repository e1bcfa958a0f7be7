package bridgetest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// candidate is a fake peer's only ICE candidate. It uses the discard port (RFC 863).
const candidate = "candidate:1 1 udp 2130706431 127.0.0.1 9 typ host"

// table holds a peer's m-lines and the publications that use them.
type table struct {
	lines   []line
	claims  []claim
	mark    string // bridge.PeerOptions.Mark
	mids    int
	version int // number of SDPs generated
}

// line is one m-line.
type line struct {
	kind, mid   string
	codec       string // "111 opus/48000/2"
	sends, gets bool   // the directions that the remote side allows; both for local offers
	rejected    bool
}

// claim assigns a received or sent publication to an m-line.
type claim struct {
	pub  bridge.PublicationID
	recv bool
	kind string // empty: the kind of mid
	mid  string // empty: not assigned yet
}

func (t *table) claim(pub bridge.PublicationID, recv bool, kind, mid string) {
	t.claims = append(t.claims, claim{pub, recv, kind, mid})
}

// setSending claims an m-line of a kind for sending a publication, unless it has one. If on is false, it releases
// the m-line.
func (t *table) setSending(pub bridge.PublicationID, kind string, on bool) {
	is := func(c claim) bool { return !c.recv && c.pub == pub && c.kind == kind }
	switch has := slices.ContainsFunc(t.claims, is); {
	case on && !has:
		t.claim(pub, false, kind, "")
	case !on:
		t.claims = slices.DeleteFunc(t.claims, is)
	}
}

func (t *table) drop(pub bridge.PublicationID) {
	t.claims = slices.DeleteFunc(t.claims, func(c claim) bool { return c.pub == pub })
}

// carried returns the received or the sent publications, in the order of their claims.
func (t *table) carried(recv bool) (pubs []bridge.PublicationID) {
	for _, c := range t.claims {
		if c.recv == recv && !slices.Contains(pubs, c.pub) {
			pubs = append(pubs, c.pub)
		}
	}
	return pubs
}

// publicationOn returns the publication that is received or sent on an m-line.
func (t *table) publicationOn(mid string, recv bool) (bridge.PublicationID, bool) {
	for _, c := range t.claims {
		if c.mid == mid && c.recv == recv {
			return c.pub, true
		}
	}
	return bridge.PublicationID{}, false
}

// assignForOffer assigns an m-line to every claim, and adds a new one if none is free.
func (t *table) assignForOffer() {
	for i := range t.claims {
		c := &t.claims[i]
		if c.mid != "" {
			continue
		}
		for _, l := range t.lines {
			if _, taken := t.publicationOn(l.mid, c.recv); !taken && l.kind == c.kind && !l.rejected {
				c.mid = l.mid
				break
			}
		}
		if c.mid == "" {
			c.mid = t.add(c.kind)
		}
	}
}

func (t *table) add(kind string) (mid string) {
	next := func() string { return t.mark + strconv.Itoa(t.mids) }
	for mid = next(); t.has(mid); mid = next() {
		t.mids++
	}
	t.mids++
	codec := map[string]string{"audio": "111 opus/48000/2", "video": "96 VP8/90000"}[kind]
	t.lines = append(t.lines, line{kind: kind, mid: mid, codec: codec, sends: true, gets: true})
	return mid
}

func (t *table) has(mid string) bool {
	return slices.ContainsFunc(t.lines, func(l line) bool { return l.mid == mid })
}

// addDataChannelLine adds the data channel m-line to an offer.
func (t *table) addDataChannelLine(offer bool) {
	if offer && !slices.ContainsFunc(t.lines, func(l line) bool { return l.kind == "application" }) {
		t.add("application")
	}
}

// assignFromOffer adopts the m-lines of a remote offer, and gives each unassigned claim the first suitable one.
func (t *table) assignFromOffer(offered []line) {
	t.lines = offered
	for _, l := range offered {
		for _, recv := range []bool{true, false} {
			if _, taken := t.publicationOn(l.mid, recv); taken || recv && !l.gets || !recv && !l.sends {
				continue
			}
			for i := range t.claims {
				if c := &t.claims[i]; c.mid == "" && c.recv == recv && c.kind == l.kind {
					c.mid = l.mid
					break
				}
			}
		}
	}
}

// describe generates an SDP (RFC 8866, RFC 9429).
func (t *table) describe(id bridge.PeerID, setup string, candidates bool, stream func(pub bridge.PublicationID, kind string) string) bridge.SDP {
	t.version++
	raw := id.Array()
	origin := uint64(raw[0])<<24 | uint64(raw[1])<<16 | uint64(raw[2])<<8 | uint64(raw[3])
	var b strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&b, format+"\r\n", args...) }
	var mids []string
	for _, l := range t.lines {
		if !l.rejected {
			mids = append(mids, l.mid)
		}
	}
	say("v=0")
	say("o=- %d %d IN IP4 127.0.0.1", origin, t.version)
	say("s=-")
	say("t=0 0")
	say("a=group:BUNDLE %s", strings.Join(mids, " "))
	say("a=msid-semantic: WMS *")
	for i, l := range t.lines {
		t.writeSection(say, l, stream)
		say("a=mid:%s", l.mid)
		say("a=ice-ufrag:%08x", origin)
		say("a=ice-pwd:%x", raw)
		say("a=fingerprint:sha-256 %s", fingerprint(raw))
		say("a=setup:%s", setup)
		if candidates && i == 0 {
			say("a=%s", candidate)
			say("a=end-of-candidates")
		}
	}
	return bridge.SDP(b.String())
}

// writeSection writes the attributes that are specific to one m-line.
func (t *table) writeSection(say func(string, ...any), l line, stream func(pub bridge.PublicationID, kind string) string) {
	port := 9
	if l.rejected {
		port = 0
	}
	if l.kind == "application" {
		say("m=application %d UDP/DTLS/SCTP webrtc-datachannel", port)
		say("c=IN IP4 0.0.0.0")
		say("a=sctp-port:5000")
		return
	}
	pt, name, _ := strings.Cut(l.codec, " ")
	say("m=%s %d UDP/TLS/RTP/SAVPF %s", l.kind, port, pt)
	say("c=IN IP4 0.0.0.0")
	say("a=rtcp-mux")
	if name != "" {
		say("a=rtpmap:%s %s", pt, name)
	}
	_, recv := t.publicationOn(l.mid, true)
	pub, send := t.publicationOn(l.mid, false)
	recv, send = recv && l.gets, send && l.sends
	say("a=%s", map[[2]bool]string{
		{true, true}: "sendrecv", {true, false}: "recvonly", {false, true}: "sendonly", {false, false}: "inactive",
	}[[2]bool{recv, send}])
	if send {
		ssrc := uint32(pub.Array()[0])<<8 | uint32(l.kind[0])
		say("a=msid:%s %s-%s", stream(pub, l.kind), pub, l.kind)
		say("a=ssrc:%d cname:%s", ssrc, stream(pub, l.kind))
		say("a=ssrc:%d msid:%s %s-%s", ssrc, stream(pub, l.kind), pub, l.kind)
	}
}

func fingerprint(raw [16]byte) string {
	parts := make([]string, 32)
	for i := range parts {
		parts[i] = fmt.Sprintf("%02X", raw[i%16])
	}
	return strings.Join(parts, ":")
}

// parse parses the m-lines of a client's SDP.
func parse(sdp bridge.SDP) (lines []line, err error) {
	if first, _, _ := strings.Cut(string(sdp), "\n"); sdp != "" && strings.TrimRight(first, "\r") != "v=0" {
		return nil, bridge.Errorf(bridge.BadRequest, "the SDP must start with v=0, not with %q", strings.TrimRight(first, "\r"))
	}
	for s := range sdpscan.Media(sdp) {
		if len(s.Formats) == 0 || !slices.Contains([]string{"audio", "video", "application"}, s.Kind) {
			return nil, bridge.Errorf(bridge.BadRequest, "m-line %d is invalid", len(lines))
		}
		lines = append(lines, line{
			kind: s.Kind, codec: chooseCodec(s), rejected: s.Rejected(),
			mid:   cmp.Or(s.Mid, strconv.Itoa(len(lines))), // old clients send no mid
			gets:  s.Direction == "sendrecv" || s.Direction == "sendonly",
			sends: s.Direction == "sendrecv" || s.Direction == "recvonly",
		})
	}
	if len(lines) == 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "the SDP has no m-line")
	}
	return lines, nil
}

// chooseCodec selects Opus or VP8 if the client offers it, and otherwise its first codec.
func chooseCodec(s sdpscan.Section) string {
	names := map[string]string{}
	for _, rtpmap := range s.Values("rtpmap") {
		pt, name, _ := strings.Cut(rtpmap, " ")
		names[pt] = name
	}
	best := s.Formats[max(0, slices.IndexFunc(s.Formats, func(pt string) bool {
		name := strings.ToLower(names[pt])
		return strings.HasPrefix(name, "opus/") || strings.HasPrefix(name, "vp8/")
	}))]
	return strings.TrimSpace(best + " " + names[best])
}
