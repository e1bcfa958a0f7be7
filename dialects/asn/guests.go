package asn

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// AdmitGuest applies this dialect's rules for a caller without a token to a guest of the lobby. It returns the guest's
// highest role, or NoRole if the room's passwords give no higher role than this dialect does.
func AdmitGuest(ctx context.Context, env dialects.Env, room bridge.Info, hasPassword bool) (bridge.Role, error) {
	c, err := (&server{env: env}).findConference(ctx, room.ID, account{})
	switch {
	case err != nil:
		return bridge.NoRole, err
	case c.hasEnded(time.Now()):
		return bridge.NoRole, bridge.Errorf(bridge.Forbidden, "the meeting was cancelled or has ended")
	case room.Default == bridge.Listener, room.Default == bridge.Speaker,
		room.Secured[bridge.Moderator] && (hasPassword || room.Default == bridge.NoRole):
		return bridge.NoRole, nil
	}
	return bridge.Speaker, nil
}
