package sdp

import (
	"slices"
	"strconv"
	"strings"
)

// form records the conventions of a client's offer that the answer has to follow.
type form struct {
	bundle bool // it has a BUNDLE group
	media  []lineForm
	extra  []string // mids of m-lines that the client did not write
}

// lineForm records how a client wrote one m-line.
type lineForm struct {
	kind, proto   string
	formats       []string
	mid           string // empty: none
	normalizedMid string // the mid after Normalize
	sctpmap       bool   // a data channel in the syntax from before RFC 8841
	foreign       bool   // an unsupported protocol
}

func formOf(d *description) form {
	f := form{bundle: d.bundle() != nil}
	for _, m := range d.media {
		_, port := m.get("sctp-port")
		f.media = append(f.media, lineForm{
			kind: m.kind, proto: m.proto, formats: slices.Clone(m.formats), mid: m.mid(),
			sctpmap: strings.HasSuffix(m.proto, "DTLS/SCTP") && !port && !slices.Contains(m.formats, "webrtc-datachannel"),
		})
	}
	return f
}

// ToClientForm rewrites a local answer in the form of the client's offer: with its protocols, its mids or none,
// its data channel syntax, and only the m-lines that it wrote. Unparsable text is returned unchanged. The result
// is never percent-escaped; clients that escape accept both forms.
func (n Normalized) ToClientForm(answer string) string {
	d, err := unlimited.parse(answer)
	if err != nil {
		return answer
	}
	d.media = d.media[:min(len(d.media), len(n.form.media))] // m-lines added by Normalize are at the end
	names := map[string]string{}
	for i, m := range d.media {
		sh := n.form.media[i]
		sh.apply(m)
		names[sh.normalizedMid] = sh.mid
	}
	d.attrs = slices.DeleteFunc(d.attrs, func(a attr) bool { return a.key == "group" && !n.form.bundle })
	for i, a := range d.attrs {
		if a.key == "group" {
			d.attrs[i].value = n.form.group(a.value, names)
		}
	}
	return d.String()
}

// group writes a group with the client's mids.
func (f form) group(value string, names map[string]string) string {
	var words []string
	for word := range strings.FieldsSeq(value) {
		if slices.Contains(f.extra, word) {
			continue
		}
		if mid := names[word]; mid != "" {
			word = mid
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// apply rewrites one m-line in the client's form.
func (sh lineForm) apply(m *section) {
	if sh.foreign {
		*m = section{kind: sh.kind, proto: sh.proto, formats: sh.formats, body: body{conn: anywhere}}
		if len(m.formats) == 0 {
			m.formats = []string{"0"}
		}
	}
	if sh.proto != "" {
		m.proto = sh.proto
	}
	if sh.sctpmap {
		port := strconv.Itoa(m.sctpPort())
		m.formats = []string{port}
		m.remove("sctp-port")
		m.set("sctpmap", port+" webrtc-datachannel 1024")
	}
	if sh.mid == "" {
		m.remove("mid")
	} else {
		m.set("mid", sh.mid)
	}
	if m.rtp() && !slices.ContainsFunc(m.attrs, isDirection) {
		m.add(string(Inactive), "") // the default would be sendrecv
	}
}
