package media

import (
	"slices"

	"dragoman/media/internal/codec"
	"dragoman/media/sdp"
)

// routes maps incoming packets to m-lines. It is built at the end of each negotiation and is immutable.
type routes struct {
	mids  map[string]*route
	lines map[*receiver]*route
	ssrcs map[uint32]*route
	types [128]*route // by payload type, where only one line has it

	mid, rid, repaired, transport uint8 // header extension ids; 0: not negotiated
}

// route is an incoming m-line.
type route struct {
	in        *receiver
	payloads  [128]payload
	level     uint8  // ID of the audio level header extension
	rid       string // the route's single layer; set for relays and inlets
	simulcast bool   // layers are identified by rid
	rids      []string
	declared  []uint32                 // SSRCs declared in the SDP
	nack      [len(codec.Formats)]bool // by format: the client retransmits on NACK
	sprop     map[int]string           // by format: the H.264 parameter sets in the publisher's SDP
	stereo    bool                     // the client was asked for stereo
	pli       bool
	fir, remb bool
	early     earlyReport // the only mutable field; guarded by the flow's recvMu
}

// payload describes a negotiated payload type.
type payload struct {
	ok     bool
	format int
	red    bool  // RED (RFC 2198)
	rtx    bool  // RTX (RFC 4588)
	apt    uint8 // for RTX: the associated payload type
}

// negotiatedLine is an m-line with its local and remote SDP.
type negotiatedLine struct {
	mid           string
	in            *receiver // nil: the client does not send on it
	local, remote sdp.Media
	answer        sdp.Media // the side that answered; lists the features that both support
}

// makeRoutes builds the routes of the m-lines on which the client sends.
func makeRoutes(lines []negotiatedLine, simulcast bool) *routes {
	r := &routes{mids: map[string]*route{}, lines: map[*receiver]*route{}, ssrcs: map[uint32]*route{}}
	var shared [128]bool
	for _, l := range lines {
		id := func(uri string) uint8 { return extensionID(l.answer, uri) }
		r.mid, r.rid = max(r.mid, id(codec.URIMid)), max(r.rid, id(codec.URIRID))
		r.repaired, r.transport = max(r.repaired, id(codec.URIRepaired)), max(r.transport, id(codec.URITransport))
		if l.in == nil {
			continue
		}
		in := &route{in: l.in, level: id(codec.URILevel), stereo: codec.RequestsStereo(l.local), declared: l.remote.SSRCs}
		if simulcast {
			for _, rid := range l.remote.RIDs {
				if rid.Send {
					in.rids = append(in.rids, rid.ID)
				}
			}
			in.simulcast = len(in.rids) > 0
		}
		in.addCodecs(l.local.Codecs, l.answer.Codecs)
		for _, c := range l.remote.Codecs {
			if n, ok := codec.Index(c); ok {
				in.addSprop(n, c.Params)
			}
		}
		r.mids[l.mid], r.lines[l.in] = in, in
		for _, ssrc := range l.remote.SSRCs {
			r.ssrcs[ssrc] = in
		}
		for pt, p := range in.payloads {
			if p.ok {
				shared[pt] = shared[pt] || r.types[pt] != nil
				r.types[pt] = in
			}
		}
	}
	for pt, is := range shared {
		if is {
			r.types[pt] = nil
		}
	}
	return r
}

// addSprop stores the H.264 parameter sets in a format's parameters, unless the format has some already.
func (r *route) addSprop(format int, params string) {
	sprop := codec.Sprop(params)
	if sprop == "" || r.sprop[format] != "" {
		return
	}
	if r.sprop == nil {
		r.sprop = map[int]string{}
	}
	r.sprop[format] = sprop
}

// extensionID returns the ID of a header extension, or 0 if it is missing or above 255.
func extensionID(m sdp.Media, uri string) uint8 {
	if id := m.Extensions[uri]; id <= 255 {
		return uint8(id)
	}
	return 0
}

// addCodecs stores the payload types of the local SDP and the negotiated RTCP feedback.
func (r *route) addCodecs(ours, answer []sdp.Codec) {
	if pt, ok := codec.RedundantType(sdp.Media{Codecs: ours}); ok {
		r.payloads[pt&0x7f] = payload{ok: true, format: codec.Opus, red: true}
	}
	for _, c := range ours {
		n, ok := codec.Index(c)
		if !ok {
			continue
		}
		r.payloads[c.Type&0x7f] = payload{ok: true, format: n}
		if codec.Formats[n].Kind == audio { // clients never list audio NACK in their SDP; see package codec
			r.nack[n] = slices.Contains(c.Feedback, "nack")
		}
	}
	for _, c := range ours {
		of, is := codec.RTXTarget(c)
		if !is || !r.payloads[of].ok {
			continue
		}
		r.payloads[c.Type&0x7f] = payload{ok: true, format: r.payloads[of].format, rtx: true, apt: of}
	}
	for _, c := range answer {
		if n, ok := codec.Index(c); ok {
			r.nack[n] = r.nack[n] || slices.Contains(c.Feedback, "nack")
		}
		r.pli = r.pli || slices.Contains(c.Feedback, "nack pli")
		r.fir = r.fir || slices.Contains(c.Feedback, "ccm fir")
		r.remb = r.remb || slices.Contains(c.Feedback, "goog-remb")
	}
}
