package codec

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"dragoman/media/sdp"
)

// Set is some of Formats, a bit for each index.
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

// Catalog says what the m-lines of one connection have of codecs and header extensions. As they are
// bundled, a payload type or an id means the same in all of them and for ever (RFC 8843, 9.1),
// whichever side has named it first.
type Catalog struct {
	allowed  Set
	declined Set  // that the client has left out of an answer, and so cannot decode
	noRTX    bool // the client has no streams for retransmissions
	noRED    bool

	formats [len(Formats)]naming
	red     number
	taken   [128]bool         // payload types
	ids     map[string]uint16 // of our header extensions, by URI
	takenID [oneByteIDs + 1]bool
}

// oneByteIDs is how many extensions a header of one byte can tell apart (RFC 8285, 4.2).
const oneByteIDs = 14

// naming is what a connection calls a format.
type naming struct {
	pt, rtx number
	params  string
}

// number is a payload type, or none yet.
type number struct {
	n   uint8
	set bool
}

// NewCatalog returns the catalog of a connection that is limited to names; none: to nothing.
func NewCatalog(names []string) *Catalog {
	return &Catalog{allowed: Named(names), ids: map[string]uint16{}}
}

// Answer returns what we take of an offered m-line, under the client's numbers. No codecs: the
// m-line is to be rejected. sends: the client is to send there.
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
	return arrange(all, sends), ids
}

// Offer returns what we offer on an m-line that is limited to some formats; 0: to none. A format
// for which no payload type is left is not offered. sends: the client is to send there.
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
	return arrange(append(all, repairs...), sends), c.offerExtensions(kind)
}

// offered narrows the formats of a kind by each limit that leaves any.
func (c *Catalog) offered(kind string, only Set) (set Set) {
	for i := range Formats {
		if Formats[i].Kind.String() == kind {
			set |= c.allowed & (1 << i)
		}
	}
	for _, limit := range []Set{only, ^c.declined} {
		if set&limit != 0 {
			set &= limit
		}
	}
	return set
}

// dynamic are the payload types that may be given to anything (RFC 5761, 4), as first and last.
var dynamic = [][2]uint8{{96, 127}, {35, 63}}

// assign gives a payload type to what has none, the usual one if that is free. It reports false
// if all are taken.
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
			c.ids[uri], c.takenID[free+1] = uint16(free+1), true //nolint:gosec // at most 14
		}
		if id := c.ids[uri]; id != 0 {
			ids[uri] = id
		}
	}
	return ids
}

// Learn takes the numbers of an m-line of the client's. Where it gives one of ours another meaning,
// as it may after it has declined that, what had the number gets a new one.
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

// vacate takes the payload type of a codec away from whatever else has it.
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

// learnRepairs takes how the client names retransmissions and redundant sound, or that it has none.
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

// Declined takes an answer to an m-line on which we have offered to send.
func (c *Catalog) Declined(offer, answer sdp.Media) {
	if !answer.Rejected {
		c.declined = (c.declined | SetOf(offer.Codecs)) &^ SetOf(answer.Codecs)
	}
}

// arrange puts the codecs that we like best first, since who gets a description sends the first one,
// and asks for sound to be repeated.
//
// Where sound comes in, redundant sound is best: a repetition from far away is too late, and
// Chromium has it only if it is before Opus. Browsers never offer to repeat sound; Chromium
// does, and asks for it, if the other side's description says so. Others make nothing of it.
func arrange(all []sdp.Codec, sends bool) []sdp.Codec {
	rank := func(c sdp.Codec) int {
		if i := slices.IndexFunc(Formats[:], func(f Format) bool { return strings.EqualFold(f.Name, c.Name) }); i >= 0 {
			return i
		}
		if sends && strings.EqualFold(c.Name, "red") {
			return -1
		}
		return len(Formats)
	}
	slices.SortStableFunc(all, func(a, b sdp.Codec) int { return rank(a) - rank(b) })
	if i := slices.IndexFunc(all, func(c sdp.Codec) bool { return rank(c) == Opus }); i >= 0 {
		all[i].Feedback = append(all[i].Feedback, "nack")
	}
	return all
}
