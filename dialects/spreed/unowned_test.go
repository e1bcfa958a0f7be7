package spreed_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

func (c *tab) setPIN(pin string) *tab {
	return c.send("Room", `"Name":"team","Credentials":{"PIN":%q}`, pin)
}

// expectNoModeration checks that the room refuses each command that Spreed's protocol lacks.
func expectNoModeration(t *testing.T, g *dialecttest.Guest, target bridge.ParticipantID) {
	t.Helper()
	for _, c := range []bridge.Command{
		bridge.Kick{Target: target},
		bridge.Kick{Target: target, Ban: true},
		bridge.CloseRoom{},
		bridge.Mute{Force: true},
		bridge.Lock{On: true},
		bridge.SetWaitingRoom{On: true},
		bridge.DisableMicrophones{},
		bridge.SetRole{Target: g.At.Self.ID, Role: bridge.Moderator},
		bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "mine"}},
	} {
		if err := g.Do(t.Context(), c); bridge.CodeOf(err) != bridge.Forbidden {
			t.Errorf("%T of a visitor: %v", c, err)
		}
	}
}

func TestVisitorDoesNotModerate(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		anna := w.openTab(nil, nil).join().expect("Welcome")
		expectNoModeration(t, w.Join(bridge.JoinRequest{Room: "team"}), anna.participantID())

		anna.setPIN("1234").expect(`"PIN":"1234"`, "!Error")
		w.openTab(nil, nil).join().expect("!Welcome")
		vera := w.Join(bridge.JoinRequest{Room: "team", Secret: "1234"})
		expectNoModeration(t, vera, anna.participantID())
		anna.setPIN("").expect("!Error")
		w.openTab(nil, nil).join().expect("Welcome")
		vera.Must(bridge.StopAgents{})
		vera.Must(bridge.RequestCaptions{})

		for _, kind := range []bridge.GrantKind{bridge.GrantLink, bridge.GrantToken} {
			host := w.Join(bridge.JoinRequest{Room: "team", Grant: bridge.Grant{Kind: kind, Role: bridge.Moderator}})
			host.Must(bridge.SetRole{Target: anna.participantID(), Role: bridge.Listener})
		}
		anna.expect().setPIN("1234").expect("Error")
	})
}

func TestOpenerOfACommonRoomDoesNotModerate(t *testing.T) {
	inEachTopology(t, func(c *spreed.Config) { c.GlobalRoom = "team" }, func(t *testing.T, w *world) {
		spec := spreed.New().Policy(w.Env).RestrictRoom(bridge.Spec{
			ID: "team", Creator: bridge.Creator{Client: true}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"},
			Settings: bridge.Settings{Max: 1, Limit: time.Second, WaitingRoom: true},
		})
		vera := w.Join(bridge.JoinRequest{Room: "team", Secret: "m", Create: &spec})
		anna := w.openTab(nil, nil).join().expect("Welcome")
		expectNoModeration(t, vera, anna.participantID())
		anna.setPIN("1234").expect(`"PIN":"1234"`, "!Error")
	})
}
