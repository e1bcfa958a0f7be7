package schedule

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file recognizes a request to create a room or a meeting that a client repeats after a lost response.

// creationLife is how long a repeated request is recognized.
const creationLife = 24 * time.Hour

// A Creation is the result of a request. The JSON form is the stored form.
type Creation struct {
	Room     bridge.RoomID `json:"room"`
	Sequence int           `json:"sequence"` // of the meeting after the last repetition
}

func (a Actor) creationTicket(requestID string) bridge.Secret {
	return bridge.Secret("creation " + a.Account.String() + " " + requestID)
}

// FindCreation returns the result of the actor's earlier request with an ID. It is zero if there is none.
func (s *Service) FindCreation(ctx context.Context, a Actor, requestID string) (c Creation, err error) {
	_, err = s.loadPending(ctx, a.creationTicket(requestID), &c)
	return c, err
}

// RecordCreation stores the result of a request. It must run as Actor.AlsoWrite. It returns Exists if a concurrent request
// with the same ID has created another room.
func (s *Service) RecordCreation(ctx context.Context, a Actor, requestID string, c Creation) error {
	tickets, ticket := s.env.Store.Tickets(), a.creationTicket(requestID)
	put := func(ticket bridge.Secret, data []byte, life time.Duration) error {
		return tickets.Put(ctx, persist.TicketSchedule, ticket, fmt.Appendf(nil, "%*s", minRecordSize, data), time.Now().Add(life))
	}
	// A concurrent transaction waits for this row, and then reads the other's result.
	if err := put("lock of "+ticket, nil, changeTimeout); err != nil {
		return err
	}
	earlier, err := s.FindCreation(ctx, a, requestID)
	if err != nil {
		return err
	}
	if earlier.Room != "" && earlier.Room != c.Room {
		return bridge.Errorf(bridge.Exists, "cannot save: a concurrent request has saved the same form")
	}
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return put(ticket, data, creationLife)
}
