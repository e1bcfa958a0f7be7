package spreed_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

// defineRoom creates the operator's room "team", and returns its moderator.
func (w *world) defineRoom(s bridge.Settings, password bridge.Secret) *dialecttest.Guest {
	w.T.Helper()
	secrets := bridge.WithRoomPassword(map[bridge.Role]bridge.Secret{bridge.Moderator: "boss"}, password)
	if err := w.Rooms.Create(w.T.Context(), bridge.Spec{ID: "team", Settings: s, Secrets: secrets}); err != nil {
		w.T.Fatal(err)
	}
	return w.Join(bridge.JoinRequest{Room: "team", Name: "Amy", Secret: "boss"})
}

func (c *tab) participantID() bridge.ParticipantID {
	id, _ := c.w.participant(c.self.ID)
	return id
}

func (c *tab) openBreakout() bridge.Command {
	red := bridge.Group{ID: bridge.NewGroupID(), Name: "Red"}
	return bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: red, Members: []bridge.ParticipantID{c.participantID()}}}}
}

func (c *tab) object() *tab {
	return c.send("Chat", `"Type":"Chat","Chat":{"Message":"/consent no","NoEcho":true}`)
}

// A reloaded page has no resume token, and may send its name after Hello.
func TestReloadKeepsAttendance(t *testing.T) {
	for _, name := range []string{"null", `"Cleo"`} {
		inEachTopology(t, nil, func(_ *testing.T, w *world) {
			join := func(c *tab) *tab { return c.join().send("Status", `"Status":{"displayName":%s}`, name) }
			amy := w.defineRoom(bridge.Settings{WaitingRoom: true}, "")
			amy.Must(bridge.Record{On: true})
			c := join(w.openTab(nil, nil)).expect("!Welcome")
			amy.Must(bridge.Admit{Target: c.participantID(), OK: true})
			c.expect("Welcome", "including you").object().expect("without you")
			c = join(c.reload()).expect("Welcome", "without you", "!including you")

			amy.Must(c.openBreakout())
			c = c.expect("Red").reload()
			join(w.openTab(nil, nil)).expect("!Welcome") // another browser with the same address and name
			amy.Must(bridge.Lock{On: true})
			join(c).expect("Welcome", "!Amy")
			amy.Must(bridge.CloseBreakouts{})
			c.expect("Amy", "without you", "!including you")
		})
	}
}

func TestStatusInWaitingRoom(t *testing.T) {
	inEachTopology(t, nil, func(_ *testing.T, w *world) {
		amy := w.defineRoom(bridge.Settings{WaitingRoom: true}, "")
		inside := w.openTab(nil, nil).send("Hello", `"Name":"team","Credentials":{"PIN":"boss"}`).expect("Welcome")
		c := w.openTab(nil, nil).join().send("Status", `"Status":{"displayName":"Cleo"}`).expect("!Data")
		inside.expect("!Cleo")
		amy.Must(bridge.Admit{Target: c.participantID(), OK: true})
		inside.expect("Cleo")
	})
}

func TestClearedPINRestoresPassword(t *testing.T) {
	for _, codes := range [][]string{nil, {"sesame"}} {
		inEachTopology(t, func(c *spreed.Config) { c.Codes = codes }, func(_ *testing.T, w *world) {
			const withPIN = `"Name":"team","Credentials":{"PIN":%q}`
			join := func(pin string) *tab {
				c := w.openTab(nil, nil)
				for _, code := range codes {
					c.send("Hello", withPIN, code).expect("!Welcome")
				}
				return c.send("Hello", withPIN, pin)
			}
			w.defineRoom(bridge.Settings{}, "defined")
			boss, dan := join("boss").expect("Welcome"), join("defined").expect("Welcome")
			boss.send("Room", withPIN, "7").expect(`"PIN":"7"`)
			dan.expect(`"PIN":"7"`)
			boss.send("Room", withPIN, "").expect("configured password", "!Credentials")
			dan.expect("!Credentials")
			join("7").expect("invalid_credentials")
			join("").expect("invalid_credentials")
			join("defined").expect("Welcome")
		})
	}
}
