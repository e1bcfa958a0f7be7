package codec

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"dragoman/media/sdp"
)

// Set is a subset of Formats, with one bit per index.
type Set uint32

func (s Set) has(i int) bool { return s&(1<<i) != 0 }

// Named returns the formats that have one of the names; all of them for no names.
func Named(names []string) (s Set) {
	for i := range Formats {
		if Formats[i].Allowed(names) {
			s |= 1 << i
		}
	}
	return s
}

// SetOf returns the formats among codecs.
func SetOf(codecs []sdp.Codec) (s Set) {
	for _, c := range codecs {
		if i, ok := Index(c); ok {
			s |= 1 << i
		}
	}
	return s
}

// Catalog tracks the payload types and header extension IDs of one connection. With BUNDLE, each has the same
// meaning in all m-lines for the life of the connection (RFC 8843, 9.1), whichever side assigned it.
type Catalog struct {
	allowed   Set
	preferred Set  // formats that come first
	declined  Set  // formats that the client omitted from an answer, and so cannot decode
	noRTX     bool // the client does not support RTX
	noRED     bool

	formats [len(Formats)]naming
	red     number
	taken   [128]bool         // payload types
	ids     map[string]uint16 // IDs of the supported header extensions, by URI
	takenID [oneByteIDs + 1]bool
}

// oneByteIDs is the highest extension ID in the one-byte header form (RFC 8285, 4.2).
const oneByteIDs = 14

// naming holds a format's payload types and parameters on one connection.
type naming struct {
	pt, rtx number
	params  string
}

// number is a payload type, or none yet.
type number struct {
	n   uint8
	set bool
}

// NewCatalog returns a catalog limited to the named codecs. An empty list allows all.
func NewCatalog(names []string) *Catalog {
	return &Catalog{allowed: Named(names), ids: map[string]uint16{}}
}

// Prefer puts the named codecs first. It also allows each of them, unless no codec of its kind is allowed.
func (c *Catalog) Prefer(names []string) {
	if len(names) == 0 {
		return
	}
	for _, kind := range []string{"audio", "video"} {
		if all := ofKind(kind); c.allowed&all != 0 {
			c.preferred |= Named(names) & all
		}
	}
	c.allowed |= c.preferred
}

// RestrictVideo removes all video codecs but one, unless name is empty.
func (c *Catalog) RestrictVideo(name string) {
	if name != "" {
		c.allowed &= ofKind("audio") | Named([]string{name})
	}
}

// Preferred returns the formats that Prefer has put first.
func (c *Catalog) Preferred() Set { return c.preferred }

// ofKind returns all audio or all video formats.
func ofKind(kind string) (s Set) {
	for i := range Formats {
		if Formats[i].Kind.String() == kind {
			s |= 1 << i
		}
	}
	return s
}

// Answer returns the supported codecs and extensions of an offered m-line, with the client's numbers. If it
// returns no codecs, the m-line must be rejected. sends means that the client will send on it.
func (c *Catalog) Answer(theirs sdp.Media, sends bool) ([]sdp.Codec, map[string]uint16) {
	var all []sdp.Codec
	for _, t := range theirs.Codecs {
		if i, ok := Index(t); ok && c.allowed.has(i) && Formats[i].Kind.String() == theirs.Kind {
			t.Feedback = slices.DeleteFunc(slices.Clone(Formats[i].feedback()), func(f string) bool { return !slices.Contains(t.Feedback, f) })
			all = append(all, t)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	red, redundant := RedundantType(theirs)
	redundant = redundant && SetOf(all).has(Opus)
	for _, t := range theirs.Codecs {
		of, repairs := RTXTarget(t)
		repairs = repairs && theirs.Kind == "video" && slices.ContainsFunc(all, func(o sdp.Codec) bool { return o.Type == of })
		if repairs || redundant && t.Type == red {
			t.Feedback = nil
			all = append(all, t)
		}
	}
	ids := map[string]uint16{}
	for _, uri := range extensions[theirs.Kind] {
		if id, ok := theirs.Extensions[uri]; ok {
			ids[uri] = id
		}
	}
	return c.arrange(all, sends), ids
}

// Offer returns the codecs and extensions to offer on an m-line, limited to only unless that is 0. A format is
// omitted if no payload type is free. sends means that the client will send on the m-line.
func (c *Catalog) Offer(kind string, only Set, sends bool) ([]sdp.Codec, map[string]uint16) {
	set := c.offered(kind, only)
	var all, repairs []sdp.Codec
	for i := range Formats {
		f, n := &Formats[i], &c.formats[i]
		if !set.has(i) {
			continue
		}
		if !n.pt.set && c.assign(&n.pt, f.PT) {
			n.params = f.Params
		}
		if !n.pt.set {
			continue
		}
		pt := strconv.Itoa(int(n.pt.n))
		all = append(all, sdp.Codec{
			Type: n.pt.n, Name: f.Name, Rate: f.Rate, Channels: f.channels, Params: n.params, Feedback: slices.Clone(f.feedback()),
		})
		if f.rtx != 0 && !c.noRTX && c.assign(&n.rtx, f.rtx) {
			repairs = append(repairs, sdp.Codec{Type: n.rtx.n, Name: "rtx", Rate: f.Rate, Params: "apt=" + pt})
		}
		if i == Opus && !c.noRED && c.assign(&c.red, redPT) {
			repairs = append(repairs, sdp.Codec{Type: c.red.n, Name: "red", Rate: f.Rate, Channels: f.channels, Params: pt + "/" + pt})
		}
	}
	return c.arrange(append(all, repairs...), sends), c.offerExtensions(kind)
}

// offered returns the formats of a kind, applying each restriction only if it leaves at least one.
func (c *Catalog) offered(kind string, only Set) Set {
	set := c.allowed & ofKind(kind)
	for _, limit := range []Set{only, ^c.declined} {
		if set&limit != 0 {
			set &= limit
		}
	}
	return set
}

// dynamic lists the inclusive ranges of assignable payload types (RFC 5761, 4).
var dynamic = [][2]uint8{{96, 127}, {35, 63}}

// assign sets to, if unset, to a free payload type, preferring usual. It reports false if all are taken.
func (c *Catalog) assign(to *number, usual uint8) bool {
	take := func(pt uint8) {
		if !to.set && !c.taken[pt] {
			*to, c.taken[pt] = number{pt, true}, true
		}
	}
	take(usual)
	for _, r := range dynamic {
		for pt := r[0]; pt <= r[1] && !to.set; pt++ {
			take(pt)
		}
	}
	return to.set
}

func (c *Catalog) offerExtensions(kind string) map[string]uint16 {
	ids := map[string]uint16{}
	for _, uri := range extensions[kind] {
		if free := slices.Index(c.takenID[1:], false); c.ids[uri] == 0 && free >= 0 {
			c.ids[uri], c.takenID[free+1] = uint16(free+1), true
		}
		if id := c.ids[uri]; id != 0 {
			ids[uri] = id
		}
	}
	return ids
}

// Learn adopts the payload types and extension IDs of a remote m-line. A client may reuse a number that it has
// declined; the previous holder then gets a new one.
func (c *Catalog) Learn(theirs sdp.Media) {
	if theirs.Rejected {
		return
	}
	c.learnExtensions(theirs)
	for _, t := range theirs.Codecs {
		c.vacate(t)
		c.taken[t.Type] = true
	}
	for _, t := range theirs.Codecs {
		if i, ok := Index(t); ok && !c.formats[i].pt.set {
			c.formats[i] = naming{pt: number{t.Type, true}, params: strings.Clone(t.Params)}
		}
	}
	c.learnRepairs(theirs)
}

func (c *Catalog) learnExtensions(theirs sdp.Media) {
	for uri, id := range theirs.Extensions {
		maps.DeleteFunc(c.ids, func(ours string, was uint16) bool { return was == id && ours != uri })
		if id <= oneByteIDs {
			c.takenID[id] = true
		}
	}
	for _, uri := range extensions[theirs.Kind] {
		if id, ok := theirs.Extensions[uri]; ok {
			c.ids[uri] = id
		}
	}
}

// vacate removes t's payload type from any other codec that holds it.
func (c *Catalog) vacate(t sdp.Codec) {
	pt := number{t.Type, true}
	at, known := Index(t)
	of, repairs := RTXTarget(t)
	for i := range c.formats {
		n := &c.formats[i]
		if n.pt == pt && (!known || at != i) {
			*n = naming{}
		}
		if n.rtx == pt && (!repairs || n.pt.n != of) {
			n.rtx = number{}
		}
	}
	if c.red == pt && !strings.EqualFold(t.Name, "red") {
		c.red = number{}
	}
}

// learnRepairs records the client's RTX and RED payload types, or their absence.
func (c *Catalog) learnRepairs(theirs sdp.Media) {
	if SetOf(theirs.Codecs).has(Opus) {
		pt, has := RedundantType(theirs)
		if c.noRED = !has; has && !c.red.set {
			c.red = number{pt, true}
		}
	}
	if theirs.Kind != "video" {
		return
	}
	c.noRTX = true
	for _, t := range theirs.Codecs {
		of, is := RTXTarget(t)
		c.noRTX = c.noRTX && !is
		for i := range c.formats {
			if n := &c.formats[i]; is && n.pt == (number{of, true}) && !n.rtx.set {
				n.rtx = number{t.Type, true}
			}
		}
	}
}

// Declined records the formats that the client omitted from its answer to a sending m-line.
func (c *Catalog) Declined(offer, answer sdp.Media) {
	if !answer.Rejected {
		c.declined = (c.declined | SetOf(offer.Codecs)) &^ SetOf(answer.Codecs)
	}
}

// arrange sorts codecs by preference, because the remote side sends the first one, and adds NACK for Opus.
//
// For incoming audio RED comes first: a retransmission over a long path is too late, and Chromium sends RED only
// if it precedes Opus. Browsers never offer audio NACK, but Chromium uses it in both directions if the remote SDP
// lists it. Other clients ignore it.
func (c *Catalog) arrange(all []sdp.Codec, sends bool) []sdp.Codec {
	slices.SortStableFunc(all, func(a, b sdp.Codec) int { return c.rank(a, sends) - c.rank(b, sends) })
	if i := slices.IndexFunc(all, func(t sdp.Codec) bool { return strings.EqualFold(t.Name, Formats[Opus].Name) }); i >= 0 {
		all[i].Feedback = append(all[i].Feedback, "nack")
	}
	return all
}

// rank returns a codec's position in an m-line; the lowest comes first. The order of Formats also decides between
// the profiles of a codec, so that a publisher sends the one that most subscribers can decode.
func (c *Catalog) rank(t sdp.Codec, sends bool) int {
	switch i, ok := Index(t); {
	case ok && i != Opus && c.preferred.has(i): // Opus stays behind RED
		return i - len(Formats) - 1
	case ok:
		return i
	case sends && strings.EqualFold(t.Name, "red"):
		return -1
	}
	return len(Formats)
}
