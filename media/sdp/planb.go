package sdp

import (
	"slices"
	"strconv"
	"strings"
)

// maxExtra is the maximum number of m-lines added for the extra tracks of a Plan B offer.
const maxExtra = 8

// source is one SSRC of an m-line.
type source struct {
	ssrc  string
	track string   // its msid, or its label in the oldest SDP; empty if it has only a cname
	with  []string // SSRCs of its retransmissions and its error correction
}

// splitTracks leaves one track in each m-line. In Plan B an m-line carries all tracks of its kind, identified by
// the msid of their SSRCs. The first track stays; the others get new m-lines at the end, which the answer omits.
// Of a nonstandard simulcast SSRC group, only the first stream is kept.
func (nz *normalizer) splitTracks(s *section) {
	if !s.rtp() {
		return
	}
	sources := sourcesOf(s)
	if len(sources) < 2 || slices.ContainsFunc(s.attrs, func(a attr) bool { return a.key == "rid" }) {
		keepSources(s, sources)
		return
	}
	first := sources[0]
	taken := map[string]bool{first.track: true}
	for _, src := range sources[1:] {
		if taken[src.track] || src.track == "" {
			nz.drop(s, "ssrc "+src.ssrc)
			continue
		}
		taken[src.track] = true
		extra := nz.newExtraLine(s)
		if extra == nil {
			nz.drop(s, "track "+src.track)
			continue
		}
		extra.attrs = append(extra.attrs, slices.DeleteFunc(slices.Clone(s.attrs), func(a attr) bool { return !src.has(a) })...)
		nz.media = append(nz.media, extra)
	}
	keepSources(s, []source{first})
}

// newExtraLine creates an m-line for another track of s. It returns nil at the limit, or if s does not send.
func (nz *normalizer) newExtraLine(s *section) *section {
	if nz.offer != nil || len(nz.media) == nz.limits.media || len(nz.form.extra) == maxExtra || s.rejected() || !s.direction(body{}).Sends() {
		return nil
	}
	mid := ""
	for n := 1; mid == "" || slices.ContainsFunc(nz.media, func(m *section) bool { return m.mid() == mid }); n++ {
		mid = s.mid() + "-" + strconv.Itoa(n)
	}
	m := &section{kind: s.kind, port: s.port, proto: s.proto, formats: s.formats, body: body{conn: s.conn}}
	m.add("mid", mid)
	m.add(string(SendOnly), "")
	for _, a := range s.attrs {
		switch a.key {
		case "rtpmap", "fmtp", "rtcp-fb", "extmap", "rtcp-mux", "rtcp-rsize", "setup", "fingerprint", "ice-ufrag", "ice-pwd":
			m.attrs = append(m.attrs, a)
		}
	}
	nz.form.extra = append(nz.form.extra, mid)
	for i, a := range nz.attrs {
		if f := strings.Fields(a.value); a.key == "group" && slices.Contains(f, s.mid()) {
			nz.attrs[i].value += " " + mid
		}
	}
	return m
}

// sourcesOf returns the SSRCs of an m-line that carry a track, in the order in
// which they are described.
func sourcesOf(s *section) []source {
	repair, other := groupsOf(s)
	var all []source
	at := map[string]int{}
	for _, v := range s.all("ssrc") {
		id, what, _ := strings.Cut(v, " ")
		if _, ok := ssrc(v); !ok || repair[id] != "" || other[id] {
			continue
		}
		if _, ok := at[id]; !ok {
			at[id] = len(all)
			all = append(all, source{ssrc: id})
		}
		src := &all[at[id]]
		key, track, _ := strings.Cut(strings.TrimSpace(what), ":")
		if key == "msid" || key == "label" && src.track == "" {
			src.track = track
		}
	}
	for id, base := range repair {
		if i, ok := at[base]; ok {
			all[i].with = append(all[i].with, id)
		}
	}
	return all
}

// groupsOf maps each RTX or FEC SSRC of an m-line to its media SSRC, and returns the secondary SSRCs of simulcast
// groups (RFC 5576, 4.2).
func groupsOf(s *section) (repair map[string]string, other map[string]bool) {
	repair, other = map[string]string{}, map[string]bool{}
	for _, v := range s.all("ssrc-group") {
		f := strings.Fields(v)
		switch {
		case len(f) == 3 && (f[0] == "FID" || f[0] == "FEC-FR"):
			repair[f[2]] = f[1]
		case len(f) > 2:
			for _, id := range f[2:] {
				other[id] = true
			}
		}
	}
	return repair, other
}

// has reports whether a line belongs to the source.
func (src source) has(a attr) bool {
	f := strings.Fields(a.value)
	switch {
	case len(f) == 0:
		return false
	case a.key == "ssrc":
		return f[0] == src.ssrc || slices.Contains(src.with, f[0])
	case a.key == "ssrc-group":
		return len(f) == 3 && f[1] == src.ssrc && slices.Contains(src.with, f[2])
	}
	return false
}

// keepSources removes the SSRC lines that do not belong to sources.
func keepSources(s *section, sources []source) {
	s.attrs = slices.DeleteFunc(s.attrs, func(a attr) bool {
		return strings.HasPrefix(a.key, "ssrc") && !slices.ContainsFunc(sources, func(src source) bool { return src.has(a) })
	})
}
