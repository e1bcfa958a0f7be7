package tap

import (
	"bytes"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dragoman/dialects"
)

// roomFilter selects the events of one room. Clients log in, fetch tickets and create rooms before they join, and
// a replay needs those requests too. So events wait in a backlog until their room is known.
//
// A connection belongs to the room from when it joins or names the room until it is only in other rooms. A request
// belongs to the room if it names the room, or shares an ID (a ticket or token) with a member at the same address.
// The address alone is not enough: a whole office may share it.
type roomFilter struct {
	name    []byte   // the room name as a JSON string
	markers [][]byte // other forms of the name in HTTP requests
	limit   int      // bytes of the backlog
	write   func(event) error
	members map[*conn]ids
	waiting backlog
}

func newRoomFilter(room string, limit int, write func(event) error) *roomFilter {
	return &roomFilter{name: []byte(strconv.Quote(room)), limit: limit, write: write, members: map[*conn]ids{}}
}

func (f *roomFilter) handleEvent(e event) error {
	known, member := f.members[e.conn]
	switch {
	case e.kind == noted:
		return f.write(e)
	case e.kind == requested:
		return f.request(e)
	case e.kind == closed || e.kind == elsewhere:
		if !member {
			f.extract(func(x event) bool { return x.conn == e.conn })
			return nil
		}
		delete(f.members, e.conn)
		e.kind = closed
		return f.write(e)
	case member:
		if e.dir == dialects.In {
			known.add(e.frame.Data)
		}
		return f.write(e)
	}
	f.waiting.add(e, f.limit)
	if e.kind == joining || e.dir == dialects.In && bytes.Contains(e.frame.Data, f.name) {
		f.members[e.conn] = ids{}
		f.members[e.conn].add(credentials(e.conn.request))
		return f.release(e.conn, e.conn.remote, f.members[e.conn])
	}
	return nil
}

func (f *roomFilter) request(e event) error {
	x, text := e.exchange, e.exchange.text()
	if bytes.Contains(x.body, f.name) || slices.ContainsFunc(f.markers, func(marker []byte) bool { return bytes.Contains(text, marker) }) {
		known := ids{}
		known.add(text)
		if err := f.release(nil, x.remote, known); err != nil {
			return err
		}
		return f.write(e)
	}
	for c, known := range f.members {
		if c.remote == x.remote && known.in(text) {
			return f.write(e)
		}
	}
	f.waiting.add(e, f.limit)
	return nil
}

// release writes the waiting events of a connection, and the requests that have led to it.
func (f *roomFilter) release(c *conn, remote netip.Addr, known ids) error {
	// A request may also follow its ID: a Spreed client logs in with the session ID from the server's first frame.
	if i := slices.IndexFunc(f.waiting.events, func(e event) bool { return e.kind == framed && e.conn == c }); i >= 0 {
		known.add(f.waiting.events[i].frame.Data)
	}
	for _, e := range f.extract(func(e event) bool {
		switch {
		case e.kind != requested && e.conn == c:
			known.add(e.frame.Data)
		case e.kind == requested && e.exchange.remote == remote && known.in(e.exchange.text()):
			known.add(credentials(e.exchange.request))
			known.add(e.exchange.body)
		default:
			return false
		}
		return true
	}) {
		if err := f.write(e); err != nil {
			return err
		}
	}
	return nil
}

// extract removes matching events from the backlog. It tests the newest first and returns the oldest first.
func (f *roomFilter) extract(wanted func(event) bool) (taken []event) {
	all := f.waiting.events
	kept := len(all)
	for _, e := range slices.Backward(all) {
		if wanted(e) {
			taken = append(taken, e)
			f.waiting.size -= e.size()
		} else {
			kept--
			all[kept] = e
		}
	}
	clear(all[:kept])
	f.waiting.events = all[kept:]
	slices.Reverse(taken)
	return taken
}

// credentials returns the parts of a request's head that may contain IDs.
func credentials(r *http.Request) []byte {
	if r == nil {
		return nil
	}
	parts := slices.Concat([]string{r.URL.RequestURI()}, r.Header["Authorization"], r.Header["Sec-Websocket-Protocol"], r.Header["Cookie"])
	return []byte(strings.Join(parts, " "))
}

func (x *exchange) text() []byte {
	return bytes.Join([][]byte{credentials(x.request), x.body, x.answer, []byte(x.response.Header.Get("Set-Cookie"))}, []byte(" "))
}

// ids are the tickets, tokens and UUIDs that a client has used.
type ids map[string]bool

// maxIDs bounds the IDs stored per client. The IDs that link it to HTTP requests occur first.
const maxIDs = 64

// word includes dots, because all JWTs of an issuer have the same first part.
var word = regexp.MustCompile(`[\w.-]{20,}`)

// idOf returns the end of a word, or "" if the word looks like a protocol identifier: short and with few digits.
func idOf(w []byte) string {
	const longestName, mostDigits = 40, 3
	digits := 0
	for _, c := range w {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	if len(w) <= longestName && digits <= mostDigits {
		return ""
	}
	return string(w[max(0, len(w)-longestName):])
}

func (known ids) add(text []byte) {
	for _, w := range word.FindAll(text, maxIDs-len(known)) {
		if id := idOf(w); id != "" {
			known[id] = true
		}
	}
}

func (known ids) in(text []byte) bool {
	for id := range known {
		if bytes.Contains(text, []byte(id)) {
			return true
		}
	}
	return false
}
