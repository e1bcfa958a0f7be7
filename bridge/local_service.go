package bridge

import (
	"context"
	"time"
)

// serviceLeaveTime limits the wait for a remote room to confirm that a service has left.
const serviceLeaveTime = time.Second

// ServiceRequest returns the request with which the server itself joins a running room, as a hidden moderator that
// sees all publications. The room's secrets, bans and lock do not apply to it.
func ServiceRequest(room RoomID, dialect string) JoinRequest {
	return JoinRequest{Room: room, Kind: Service, Dialect: dialect, Name: dialect, Grant: Grant{Role: Moderator}, Shows: ShowsEncrypted}
}

// AsService joins a running room as the server, calls f with the session, and leaves. It returns NotFound if the room
// is not running.
func AsService(ctx context.Context, h Host, room RoomID, dialect string, f func(*Session) error) error {
	return WithSession(ctx, h, ServiceRequest(room, dialect), f)
}

// WithSession is AsService for a ServiceRequest that the caller has amended.
func WithSession(ctx context.Context, h Host, req JoinRequest, f func(*Session) error) error {
	s, err := h.Join(ctx, req)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), serviceLeaveTime)
		defer cancel()
		_ = s.Leave(ctx, ByWish) // the session ends in any case, and the commands of f have taken effect
	}()
	return f(s)
}

// RunCommands runs commands in a room as the server, and stops at the first error; see AsService.
func RunCommands(ctx context.Context, h Host, room RoomID, dialect string, commands ...Command) error {
	req := ServiceRequest(room, dialect)
	req.Only = &Selection{}
	return WithSession(ctx, h, req, func(s *Session) error {
		for _, c := range commands {
			if err := s.Do(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
}

// ReadRoom returns the state of a room as the server sees it; see AsService.
func ReadRoom(ctx context.Context, h Host, room RoomID, dialect string) (at Snapshot, err error) {
	err = AsService(ctx, h, room, dialect, func(s *Session) error {
		at = s.At
		return nil
	})
	return at, err
}
