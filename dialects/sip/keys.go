package sip

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
)

// keySource is the channel through which a key arrives.
type keySource uint8

const (
	keyByRTP keySource = iota // an event or a tone
	keyByINFO
)

const (
	duplicateWindow = 5 * time.Second // RTP reports the start of a key press, and INFO may report its end
	pressTime       = time.Second     // a key that is older than this at a negotiation has no copy to come
	maxUnpairedKeys = 32              // a dial string can arrive completely before its first copy
)

// keyFilter pairs the keys of a telephone that sends each of them through both sources.
type keyFilter struct {
	source   keySource // of unpaired
	unpaired []keyPress
}

type keyPress struct {
	key bridge.Secret
	at  time.Time
}

// isDuplicate records a key, and reports whether it has already arrived through the other source.
func (f *keyFilter) isDuplicate(key bridge.Secret, source keySource) bool {
	f.evictOlderThan(duplicateWindow)
	switch n := len(f.unpaired); {
	case n == 0 || source == f.source:
	case f.unpaired[0].key == key:
		f.unpaired = f.unpaired[1:]
		return true
	case f.unpaired[n-1].key == key: // the copies of the earlier keys are lost
		f.unpaired = nil
		return true
	default:
		f.unpaired = nil
	}
	if len(f.unpaired) == maxUnpairedKeys {
		f.unpaired = f.unpaired[1:]
	}
	f.source, f.unpaired = source, append(f.unpaired, keyPress{key, time.Now()})
	return false
}

func (f *keyFilter) evictOlderThan(age time.Duration) {
	f.unpaired = slices.DeleteFunc(f.unpaired, func(p keyPress) bool { return time.Since(p.at) > age })
}

// onNegotiation lets a key count again after the call has changed to the other source.
func (f *keyFilter) onNegotiation() { f.evictOlderThan(pressTime) }

// keyTypes are the content types of INFO requests with a key.
var keyTypes = []string{"application/dtmf-relay", "application/dtmf", "application/vnd.nortelnetworks.digits"}

func (c *call) onInfo(ctx context.Context, m message) {
	switch key, valid := parseInfoKey(string(m.req.Body())); {
	case len(m.req.Body()) == 0: // a keep-alive
		m.respond(sip.StatusOK)
	case !slices.Contains(keyTypes, contentType(m.req)):
		m.respond(sip.StatusUnsupportedMediaType, sip.NewHeader("Accept", strings.Join(keyTypes, ", ")))
	case !valid:
		m.respond(sip.StatusBadRequest)
	case key == "":
		m.respond(sip.StatusOK)
	default:
		m.respond(sip.StatusOK)
		c.drainEvents(ctx) // the previous key may have moved the call to a room
		c.onKey(ctx, bridge.Secret(key), keyByINFO)
	}
}

// parseInfoKey returns the key in the body of an INFO request. The body has the field "Signal=5" or "d=5", or only the
// value. That is a key or an event code of RFC 4733. A hook flash is valid, and has no key.
func parseInfoKey(body string) (key string, valid bool) {
	const keys, flashCode = "0123456789*#ABCD", 16
	fields := map[string]string{}
	for _, field := range strings.FieldsFunc(body, func(r rune) bool { return r == '\r' || r == '\n' || r == ';' }) {
		name, value, _ := strings.Cut(field, "=")
		fields[strings.ToLower(strings.TrimSpace(name))] = value
	}
	words := strings.FieldsFunc(cmp.Or(fields["signal"], fields["d"], body), func(r rune) bool { return r <= ' ' })
	if len(words) == 0 {
		return "", false
	}
	key = strings.ToUpper(words[0])
	switch code, err := strconv.ParseUint(key, 10, 8); {
	case err == nil && code < flashCode:
		return keys[code : code+1], true
	case len(key) == 1 && strings.Contains(keys, key):
		return key, true
	default:
		return "", code == flashCode || slices.Contains([]string{"!", "R", "HF"}, key)
	}
}
