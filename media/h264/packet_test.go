package h264

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
)

func TestUnitsOfEachPayloadType(t *testing.T) {
	for name, c := range map[string]struct {
		payload []byte
		want    []Unit
	}{
		"empty":            {},
		"single":           {[]byte{0x65, 1, 2}, []Unit{{0x65, []byte{1, 2}, false}}},
		"STAP-A":           {[]byte{24, 0, 2, 0x67, 1, 0, 0, 0, 2, 0x68, 2}, []Unit{{0x67, []byte{1}, false}, {0x68, []byte{2}, false}}},
		"truncated STAP-A": {[]byte{24, 0, 9, 0x67, 1}, []Unit{{0x67, []byte{1}, true}}},
		"first fragment":   {[]byte{0x7c, 0x85, 1}, []Unit{{0x65, []byte{1}, true}}},
		"only fragment":    {[]byte{0x7c, 0xc5, 1}, []Unit{{0x65, []byte{1}, false}}},
		"later fragment":   {[]byte{0x7c, 0x45, 1}, nil},
	} {
		if got := slices.Collect(Units(c.payload)); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestRecoveryPoint(t *testing.T) {
	for name, c := range map[string]struct {
		nal    []byte
		frames int
		ok     bool
	}{
		"alone":                      {[]byte{6, 6, 1, 0xc4, 0x80}, 0, true},
		"after an escaped message":   {[]byte{6, 5, 3, 0, 0, 3, 1, 6, 2, 0x0f, 0x40, 0x80}, 29, true},
		"inside of another message":  {[]byte{6, 5, 3, 6, 1, 0xc4, 0x80}, 0, false},
		"truncated":                  {[]byte{6, 6, 1}, 0, false},
		"a slice with the same body": {[]byte{1, 6, 1, 0xc4, 0x80}, 0, false},
	} {
		if frames, ok := NewUnit(c.nal).RecoveryPoint(); frames != c.frames || ok != c.ok {
			t.Errorf("%s: got %d, %t", name, frames, ok)
		}
	}
}

func TestParameterSetsAreStoredByID(t *testing.T) {
	sps0, sps1 := []byte{0x67, 66, 0xc0, 31, 0x80}, []byte{0x67, 66, 0xc0, 31, 0x40}
	pps0, pps1, newPPS0 := []byte{0x68, 0xc0}, []byte{0x68, 0x48}, []byte{0x68, 0xc1}
	var s ParameterSets
	for _, nal := range [][]byte{pps1, pps0, sps1, sps0, newPPS0} {
		if !s.Put(NewUnit(nal)) {
			t.Errorf("%x changed nothing", nal)
		}
	}
	for _, u := range []Unit{NewUnit(sps0), NewUnit([]byte{0x65, 0x88}), {0x68, []byte{0xc2}, true}, NewUnit([]byte{0x67, 66, 0, 31, 0x04, 0x20}), {}} {
		if s.Put(u) {
			t.Errorf("%v changed the store", u)
		}
	}
	if got := slices.Collect(s.All()); !reflect.DeepEqual(got, [][]byte{sps0, sps1, newPPS0, pps1}) {
		t.Errorf("the store has %x", got)
	}
	if id, sps, ok := NewUnit(s.PPS(1)).PPSID(); id != 1 || sps != 1 || !ok || s.SPS(2) != nil {
		t.Errorf("PPS 1 has ID %d and SPS %d", id, sps)
	}
	payload := slices.Concat([]byte{24, 0, 5}, sps0, []byte{0, 2}, pps1)
	allocations := testing.AllocsPerRun(10, func() {
		for u := range Units(payload) {
			s.Put(u)
			u.FrameSize()
			u.RecoveryPoint()
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations for repeated sets", allocations)
	}
}

func TestParameterSetsAreBounded(t *testing.T) {
	var s ParameterSets
	for id := range byte(15) {
		s.Put(Unit{Header: 0x68, Body: append([]byte{0x08 | (id+1)>>1&7, (id+1)<<7 | 0x40}, bytes.Repeat([]byte{1}, 4000)...)})
		s.Put(NewUnit([]byte{0x68, 0xc0}))
	}
	if s.size > maxSetsSize || s.Len() != 5 || s.PPS(0) == nil {
		t.Errorf("%d sets have %d bytes; the repeated one is %x", s.Len(), s.size, s.PPS(0))
	}
}
