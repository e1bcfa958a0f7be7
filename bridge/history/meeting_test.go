package history

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

func minute(n int) time.Time { return time.Unix(1_800_000_000+60*int64(n), 0) }

func newRecord(name string, from, to int, end End) Record {
	return Record{ID: bridge.NewUUID(), Room: "room", Participant: bridge.NewParticipantID(), Name: name, Joined: minute(from), Until: minute(to), End: end}
}

func TestReadMeeting(t *testing.T) {
	var s memoryStore
	records := []Record{
		newRecord("Ann", 0, 10, ""), newRecord("Ann", 12, 20, EndLeft), // the node crashed
		newRecord("Ben", 15, 30, EndLost), newRecord("Ben", 29, 40, EndLeft), // back before the timeout
		newRecord("Guest", 35, 50, EndLeft), newRecord("Guest", 36, 60, EndLeft), // two persons
	}
	s.Save(t.Context(), append(records, newRecord("Ann", -20, -5, EndLeft), newRecord("Ann", 65, 70, EndLeft)))
	for _, r := range records {
		m, err := ReadMeeting(t.Context(), &s, r.ID, minute(100))
		got := ""
		for _, p := range m.Participants {
			got += fmt.Sprintf("%s %d %s; ", p.Name, p.Reconnects, p.Records[0].End)
		}
		if err != nil || got != "Ann 1 unknown; Ben 1 connection_lost; Guest 0 left; Guest 0 left; " || m.Running || m.Truncated || m.Until.Sub(m.Started) != time.Hour {
			t.Errorf("%s%+v, %v", got, m, err)
		}
	}
	for i := range MaxRecords {
		s.Save(t.Context(), []Record{newRecord(fmt.Sprint(i), 5, 6, EndLeft)})
	}
	m, err := ReadMeeting(t.Context(), &s, records[0].ID, minute(100))
	if err != nil || !m.Truncated || !slices.ContainsFunc(m.Participants, func(p Participant) bool { return p.Records[0].ID == records[0].ID }) {
		t.Errorf("a large meeting: truncated %t, %d participants, %v", m.Truncated, len(m.Participants), err)
	}
}
