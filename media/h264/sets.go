package h264

import (
	"bytes"
	"iter"
	"slices"
)

// Limits of ParameterSets, in bytes.
const (
	MaxSetSize  = 4 << 10  // of one set
	maxSetsSize = 16 << 10 // of all sets
)

// The highest IDs (H.264, 7.4.2.1.1 and 7.4.2.2).
const (
	maxSPSID = 31
	maxPPSID = 255
)

// SPSID returns the ID of an SPS. It fails for any other unit and for an invalid ID.
func (u Unit) SPSID() (id uint8, ok bool) {
	if u.Type() != TypeSPS {
		return 0, false
	}
	r := rbspReader{rest: u.Body}
	r.read(24) // profile, constraints, level
	n := r.golomb()
	return uint8(n), !r.short && n <= maxSPSID
}

// PPSID returns the ID of a PPS, and that of the SPS to which it refers. It fails for any other unit and for an
// invalid ID.
func (u Unit) PPSID() (id, sps uint8, ok bool) {
	if u.Type() != TypePPS {
		return 0, 0, false
	}
	r := rbspReader{rest: u.Body}
	own, parent := r.golomb(), r.golomb()
	return uint8(own), uint8(parent), !r.short && own <= maxPPSID && parent <= maxSPSID
}

// setID returns the ID of an SPS or a PPS.
func (u Unit) setID() (id uint8, ok bool) {
	if u.Type() == TypeSPS {
		return u.SPSID()
	}
	id, _, ok = u.PPSID()
	return id, ok
}

// ParameterSets stores the latest SPS and PPS of each ID, as a decoder does. Above 16 KiB, it evicts the sets that were
// least recently put. The zero value is empty. It is not safe for concurrent use.
//
// The NAL units that it returns include their header. They are never modified, so a caller may retain them.
type ParameterSets struct {
	sets []storedSet // the SPSs by ID, then the PPSs by ID
	size int         // in bytes
	puts uint64
}

type storedSet struct {
	key     int
	nal     []byte
	lastPut uint64
}

func setKey(t Type, id uint8) int { return int(t)<<8 | int(id) }

// Put stores a copy of an SPS or a PPS, and reports whether that changed the store. Only a change allocates.
// Put ignores other units, partial units, invalid IDs, and sets above MaxSetSize.
func (s *ParameterSets) Put(u Unit) (changed bool) {
	id, ok := u.setID()
	if !ok || u.Partial || len(u.Body) >= MaxSetSize {
		return false
	}
	s.puts++
	key := setKey(u.Type(), id)
	at, found := s.find(key)
	if !found {
		s.sets = slices.Insert(s.sets, at, storedSet{key: key})
	}
	set := &s.sets[at]
	set.lastPut = s.puts
	if found && bytes.Equal(set.nal[1:], u.Body) {
		return false
	}
	s.size += 1 + len(u.Body) - len(set.nal)
	set.nal = make([]byte, 1+len(u.Body))
	set.nal[0] = u.Header
	copy(set.nal[1:], u.Body)
	for s.size > maxSetsSize {
		s.evictOldest()
	}
	return true
}

func (s *ParameterSets) find(key int) (at int, found bool) {
	return slices.BinarySearchFunc(s.sets, key, func(set storedSet, key int) int { return set.key - key })
}

func (s *ParameterSets) evictOldest() {
	oldest := 0
	for i, set := range s.sets {
		if set.lastPut < s.sets[oldest].lastPut {
			oldest = i
		}
	}
	s.size -= len(s.sets[oldest].nal)
	s.sets = slices.Delete(s.sets, oldest, oldest+1)
}

// SPS returns the SPS with an ID, or nil.
func (s *ParameterSets) SPS(id uint8) []byte { return s.get(setKey(TypeSPS, id)) }

// PPS returns the PPS with an ID, or nil.
func (s *ParameterSets) PPS(id uint8) []byte { return s.get(setKey(TypePPS, id)) }

func (s *ParameterSets) get(key int) []byte {
	at, found := s.find(key)
	if !found {
		return nil
	}
	return s.sets[at].nal
}

// Len returns the number of sets.
func (s *ParameterSets) Len() int { return len(s.sets) }

// All iterates over the sets in the order that a decoder needs: the SPSs by ID, then the PPSs by ID.
func (s *ParameterSets) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, set := range s.sets {
			if !yield(set.nal) {
				return
			}
		}
	}
}
