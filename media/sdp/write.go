package sdp

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Own is a local session description. All its m-lines that are not rejected share one transport.
type Own struct {
	Summary
	ID, Version     uint64 // RFC 8866, 5.2
	Ufrag, Password string
	Fingerprint     string   // "sha-256 AB:CD:…"
	Setup           string   // actpass, active or passive
	Candidates      []string // without "candidate:"; nil: they are trickled
}

// String returns the SDP. The transport fields of each Media are ignored. For a sending m-line, Streams holds one
// stream ID, and SSRCs holds the media SSRC followed by the RTX SSRC.
func (o Own) String() string {
	d := description{
		origin: "- " + strconv.FormatUint(o.ID, 10) + " " + strconv.FormatUint(o.Version, 10) + " " + anywhere, name: "-",
	}
	d.add("msid-semantic", "WMS *")
	d.add("fingerprint", o.Fingerprint)
	if o.Lite {
		d.add("ice-lite", "")
	}
	if o.Mixed {
		d.add("extmap-allow-mixed", "")
	}
	if len(o.Bundle) > 0 {
		d.add("group", "BUNDLE "+strings.Join(o.Bundle, " "))
	}
	for i := range o.Media {
		d.media = append(d.media, o.section(&o.Media[i]))
	}
	return d.String()
}

// discard is the port of an m-line whose addresses are its candidates (RFC 8829, 5.2.1).
const discard = 9

func (o Own) section(m *Media) *section {
	s := &section{kind: m.Kind, proto: "UDP/TLS/RTP/SAVPF", body: body{conn: anywhere}}
	if !s.rtp() {
		s.proto, s.formats = "UDP/DTLS/SCTP", []string{"webrtc-datachannel"}
	}
	if s.rtp() && len(m.Codecs) == 0 { // rejected, and yet it needs a format
		s.formats, s.attrs = rejectedFormats, []attr{{"mid", m.MID}, {key: string(Inactive)}}
		return s
	}
	if !m.Rejected {
		s.port = discard
	}
	s.attrs = append(make([]attr, 0, 32+6*len(m.Codecs)),
		attr{"setup", o.Setup}, attr{"mid", m.MID}, attr{"ice-ufrag", o.Ufrag}, attr{"ice-pwd", o.Password})
	if s.rtp() {
		s.writeRTP(m)
	} else {
		s.add("sctp-port", strconv.Itoa(defaultSCTP))
		s.add("max-message-size", strconv.Itoa(m.MaxMessage))
	}
	s.add(string(m.Direction), "")
	if o.Candidates != nil && !m.Rejected && m.MID == o.Bundle[0] {
		for _, c := range o.Candidates {
			s.add("candidate", c)
		}
		s.add("end-of-candidates", "")
	}
	return s
}

func (s *section) writeRTP(m *Media) {
	if m.Bitrate > 0 { // AS counts kbit/s; TIAS (RFC 3890) is what Firefox reads
		s.bands = []string{"AS:" + strconv.Itoa(max(1, m.Bitrate/1000)), "TIAS:" + strconv.Itoa(m.Bitrate)}
	}
	s.add("rtcp-mux", "")
	if m.ReducedRTCP {
		s.add("rtcp-rsize", "")
	}
	for _, c := range m.Codecs {
		s.writeCodec(c)
	}
	byID := func(a, b string) int { return cmp.Compare(m.Extensions[a], m.Extensions[b]) }
	for _, uri := range slices.SortedFunc(maps.Keys(m.Extensions), byID) {
		s.add("extmap", strconv.Itoa(int(m.Extensions[uri]))+" "+uri)
	}
	s.writeLayers(m.RIDs)
	if len(m.SSRCs) > 0 {
		s.writeTrack(m.Streams[0], m.Track, m.SSRCs)
	}
}

func (s *section) writeCodec(c Codec) {
	pt := strconv.Itoa(int(c.Type))
	s.formats = append(s.formats, pt)
	encoding := pt + " " + c.Name + "/" + strconv.Itoa(c.Rate)
	if c.Channels > 1 {
		encoding += "/" + strconv.Itoa(c.Channels)
	}
	s.add("rtpmap", encoding)
	if c.Params != "" {
		s.add("fmtp", pt+" "+c.Params)
	}
	for _, f := range c.Feedback {
		s.add("rtcp-fb", pt+" "+f)
	}
}

// writeLayers requests simulcast (RFC 8853). The server never sends it.
func (s *section) writeLayers(rids []RID) {
	var all []string
	for _, r := range rids {
		s.add("rid", r.ID+" recv")
		if !r.Initial {
			r.ID = "~" + r.ID
		}
		all = append(all, r.ID)
	}
	if len(all) > 0 {
		s.add("simulcast", "recv "+strings.Join(all, ";"))
	}
}

// writeTrack identifies the outgoing track in every syntax that browsers have used (RFC 8830 and its drafts).
func (s *section) writeTrack(stream, track string, ssrcs []uint32) {
	track = cmp.Or(track, stream+"-"+s.kind)
	var numbers []string
	for _, n := range ssrcs {
		numbers = append(numbers, strconv.FormatUint(uint64(n), 10))
	}
	if len(numbers) > 1 {
		s.add("ssrc-group", "FID "+strings.Join(numbers, " "))
	}
	for _, n := range numbers {
		s.add("ssrc", n+" cname:"+stream)
		s.add("ssrc", n+" msid:"+stream+" "+track)
		s.add("ssrc", n+" mslabel:"+stream)
		s.add("ssrc", n+" label:"+track)
	}
	s.add("msid", stream+" "+track)
}
