package notify

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestChangesHaveTheCensus(t *testing.T) {
	agent := &entry{Participant: &bridge.Participant{ID: bridge.NewParticipantID(), Dependent: true}}
	pub := &entry{Publication: &bridge.Publication{Owner: agent.Participant.ID}}
	l := newLedger(&persist.ReportedRoom{}, nil)
	for i, c := range []struct {
		before, after          *entry
		dependents, publishers int
	}{{nil, agent, 1, 0}, {nil, pub, 1, 1}, {nil, pub, 1, 1}, {pub, nil, 1, 1}, {pub, nil, 1, 0}, {agent, nil, 0, 0}} {
		l.reportEntry(c.before, c.after, l.visible, bridge.ByWish)
		if got := l.changes[i].Room.Census; got.Dependents != c.dependents || got.Publishers != c.publishers {
			t.Errorf("change %d: %+v", i, got)
		}
	}
}
