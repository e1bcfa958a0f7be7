package bridgetest

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// WriteTime is the duration of a write to Checkpoints: three round trips of 20 ms.
const WriteTime = 60 * time.Millisecond

// Checkpoints is a distant store in memory that counts its writes. The zero value is ready for use.
type Checkpoints struct {
	bridge.Checkpoints // rooms call only the methods below

	Writes, Bytes atomic.Int64

	mu      sync.Mutex
	records map[bridge.RoomID]bridge.RoomRecord
}

// Read implements bridge.Checkpoints.
func (s *Checkpoints) Read(_ context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[room], nil
}

// Replace implements bridge.Checkpoints. A write is lost if ctx ends first.
func (s *Checkpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, _ time.Time) (int64, error) {
	data, err := json.Marshal(rec.Checkpoint)
	if err != nil || !bridge.Sleep(ctx, WriteTime) {
		return 0, bridge.Errorf(bridge.Unavailable, "the write has failed")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if rec.Epoch != s.records[room].Epoch {
		return 0, bridge.Errorf(bridge.Moved, "another owner has written the record")
	}
	if s.records == nil {
		s.records = map[bridge.RoomID]bridge.RoomRecord{}
	}
	rec.Epoch++
	s.records[room] = rec
	s.Writes.Add(1)
	s.Bytes.Add(int64(len(data)))
	return rec.Epoch, nil
}

// Changes implements bridge.Checkpoints.
func (s *Checkpoints) Changes(context.Context, int64) (epochs map[bridge.RoomID]int64, next int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	epochs = map[bridge.RoomID]int64{}
	for room, rec := range s.records {
		epochs[room] = rec.Epoch
	}
	return epochs, 1, nil
}

// FindAttendance returns what a crash would leave of a participant, or the zero value.
func (s *Checkpoints) FindAttendance(room bridge.RoomID, id bridge.ParticipantID) bridge.Attendance {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.records[room].Checkpoint; c != nil {
		for i := range c.Attendances {
			if c.Attendances[i].Visitor.ID == id {
				return c.Attendances[i]
			}
		}
	}
	return bridge.Attendance{}
}
