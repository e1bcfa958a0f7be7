package bridge

import (
	"testing"
	"time"
)

func TestNewRoomIsCheckedFirstAfterAFailover(t *testing.T) {
	l := &Local{cfg: LocalConfig{Failovers: func() uint64 { return 1 }}, rooms: map[RoomID]*room{}}
	now := time.Now()
	add := func(id RoomID, age time.Duration, epoch int64) {
		cp := &checkpointer{opened: now.Add(-age), failovers: l.countFailovers}
		cp.epoch.Store(epoch)
		l.rooms[id] = &room{id: id, checkpoints: cp}
	}
	add("a", time.Second, 0)
	add("b", 3*time.Hour, now.Add(-time.Minute).UnixMicro())
	add("c", time.Hour, 0)
	add("d", 3*time.Hour, now.Add(-2*time.Hour).UnixMicro())
	var order RoomID
	for _, r := range l.listUncheckedRooms() {
		order += r.id
	}
	if order != "abcd" {
		t.Errorf("order %s, want abcd", order)
	}
}
