package home

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

// maxRequestID is the maximum length of roomForm.RequestID, in bytes.
const maxRequestID = 64

// createOnce calls create with a new room. If a request with the same ID has created one, it calls change with a result of
// FindRoom instead, because the user may have edited the form after the failure. change gets the sequence that it may replace.
func (s *Server) createOnce(ctx context.Context, r *request, id string,
	create func(persist.StoredRoom) (any, error), change func(was persist.Meeting, sequence int) (any, error),
) (any, error) {
	if len(id) > maxRequestID {
		return nil, bridge.Errorf(bridge.BadRequest, "the request ID must have at most %d bytes", maxRequestID)
	}
	room, actor := s.newRoom(r), s.actor(r)
	if id == "" {
		return create(room)
	}
	result := schedule.Creation{Room: room.Spec.ID}
	r.alsoWrite = func(ctx context.Context) error { return s.schedule.RecordCreation(ctx, actor, id, result) }
	earlier, err := s.schedule.FindCreation(ctx, actor, id)
	if err != nil {
		return nil, err
	}
	if earlier.Room == "" {
		doc, err := create(room)
		if err == nil {
			return doc, nil
		}
		// A concurrent request may have been first, and may have reached a limit.
		if earlier, _ = s.schedule.FindCreation(ctx, actor, id); earlier.Room == "" || earlier.Room == room.Spec.ID {
			return nil, err
		}
	}
	was, err := s.schedule.FindRoom(ctx, earlier.Room)
	if err != nil {
		return nil, err
	}
	if !actor.Owns(was) {
		return nil, errNotFound("room")
	}
	result = schedule.Creation{Room: earlier.Room, Sequence: earlier.Sequence + 1}
	return change(was, earlier.Sequence)
}
