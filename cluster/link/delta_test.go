package link

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"dragoman/bridge"
)

func TestDeltasHoldOnlyTheChanges(t *testing.T) {
	codec, random := NewCodec(), rand.New(rand.NewPCG(1, 2))
	writer, reader := deltaWriter{}, deltaReader{}
	if len(codec.types) > 255 {
		t.Fatal("the number of a base does not fit into a byte")
	}
	at := bridge.Snapshot{Room: bridge.Info{Breakouts: &bridge.Breakouts{Assigned: map[bridge.ParticipantID]bridge.GroupID{}}}}
	var to []uint32
	for i := range 300 {
		p := bridge.Participant{ID: bridge.NewParticipantID(), Name: "Guest"}
		at.Participants = slices.Insert(at.Participants, random.IntN(i+1), p)
		at.Participants[random.IntN(i+1)].Name = fmt.Sprint("Name ", i)
		at.Room.Breakouts.Assigned[p.ID] = bridge.NewGroupID()
		to = append(to, uint32(i))
		for _, e := range []*Envelope{{Body: Seated{At: at}}, {To: to[i%3:], Body: bridge.Joined{P: p}}, {Body: Applied{}}} {
			message, cuts, err := codec.encode(e)
			if err != nil {
				t.Fatal(err)
			}
			wire := writer.shorten(reflect.TypeOf(e.Body), message, cuts)
			if got, err := reader.expand(wire); err != nil || !bytes.Equal(got, message) {
				t.Fatalf("%T %d differs after its expansion: %v", e.Body, i, err)
			}
			if i > 2*longList && len(wire) > 250 {
				t.Fatalf("%T %d has %d bytes", e.Body, i, len(wire))
			}
		}
	}
}

func FuzzDelta(f *testing.F) {
	for _, copied := range [][]byte{{0, 4}, {1, 4}, {5, 0}, {1}, {1, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1}} {
		f.Add(append([]byte{deltaVersion, 0, 1, 'x'}, copied...))
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		reader := deltaReader{bases: map[byte][]byte{0: slices.Clip([]byte("base"))}}
		if got, _ := reader.expand(wire); len(got) > max(maxBase, len(wire)) {
			t.Errorf("the result has %d bytes", len(got))
		}
	})
}
