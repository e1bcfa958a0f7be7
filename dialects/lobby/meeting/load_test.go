package meeting

import (
	"context"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
)

// burstHost refuses each join after the longest wait, as a node does during a burst that does not fit.
type burstHost struct{ bridge.Host }

func (burstHost) Join(ctx context.Context, _ bridge.JoinRequest) (*bridge.Session, error) {
	bridge.Sleep(ctx, bridge.LongWait)
	return nil, bridge.Errorf(bridge.Unavailable, "full").WithReason("refusal.serverFull")
}

func TestInviteeWithAPasswordWaitsOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "right"}}))
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Speaker}, nil
		}
		w.server.Env.Host = burstHost{w.Rooms}
		p := w.open(nil)
		p.credentials["password"] = "right"
		p.request("join", p.credentials)
		time.Sleep(bridge.LongWait) // virtual time
		p.receives("result", bridge.Unavailable.String())
	})
}
