package asn

import (
	"errors"
	"fmt"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
	"dragoman/dialects/asn/rose"
)

// Limits bounds the memory and the storage that one client can use.
type Limits struct {
	// Maximum number of values in one message, at all nesting levels. A meeting with 1000 attendees has up to
	// 20000.
	Elements int
	// Maximum number of upcoming meetings that one user may schedule.
	Meetings int
	// Maximum size of a meeting list in JSON.
	ListSize bridge.Size
}

func (l Limits) validate() error {
	if min(l.Elements, l.Meetings, int(l.ListSize)) < 1 {
		return errors.New("limits: elements, meetings and list_size must be positive")
	}
	return nil
}

// refuseOversized returns the reject for a message that exceeds Limits.Elements, or nil. The
// message is not decoded, so the reject cannot name its invokeID.
func (srv *server) refuseOversized(e rose.Encoding, data []byte) *rose.Message {
	limit := srv.cfg.Limits.Elements
	if e.Elements(data) <= limit {
		return nil
	}
	if n := srv.env.Counts; n != nil {
		n.Refused.Add(1)
	}
	return rose.Refuse(0, rose.MistypedArgument, fmt.Sprintf("the message has more than %d values (dialects.asn.limits.elements)", limit))
}

func (l Limits) ofSchedule() schedule.Limits {
	return schedule.Limits{Upcoming: schedule.Limit{Max: l.Meetings, Key: "dialects.asn.limits.meetings"}}
}
