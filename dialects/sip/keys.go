package sip

import (
	"slices"
	"time"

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
	f.unpaired = slices.DeleteFunc(f.unpaired, func(p keyPress) bool { return time.Since(p.at) > duplicateWindow })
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
