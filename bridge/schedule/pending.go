package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file stores the effects of a change that have failed. A repeated request finds the change in the store, so it
// could not derive them again.

// pendingLife is longer than a usual meeting. A room that starts later reads the store.
const pendingLife = 24 * time.Hour

// loadPending decodes the effects that settlePending has stored.
func (s *Service) loadPending(ctx context.Context, ticket bridge.Secret, effects any) (found bool, _ error) {
	data, err := s.env.Store.Tickets().Get(ctx, ticket)
	if err != nil {
		return false, bridge.IgnoreCode(err, bridge.NotFound)
	}
	return true, json.Unmarshal(data, effects)
}

// settlePending stores effects whose result is an outage, and otherwise deletes them: a room would repeat its refusal.
// It passes the result on.
func (s *Service) settlePending(ctx context.Context, ticket bridge.Secret, effects any, result error) error {
	ctx, cancel := detach(ctx) // the effects may have timed out
	defer cancel()
	if bridge.IgnoreCode(result, bridge.Forbidden, bridge.BadRequest, bridge.NotSupported) == nil {
		_, err := s.env.Store.Tickets().Take(ctx, ticket)
		return errors.Join(result, bridge.IgnoreCode(err, bridge.NotFound))
	}
	data, err := json.Marshal(effects)
	if err == nil {
		err = s.env.Store.Tickets().Put(ctx, persist.TicketSchedule, ticket, data, time.Now().Add(pendingLife))
	}
	return errors.Join(result, err)
}
