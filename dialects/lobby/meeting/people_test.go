package meeting

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// unload closes the WebSocket as a page does that reloads.
func (p *page) unload() {
	must(p.T, p.ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseGoingAway, "")))
	p.take("", nil)
}

// sameBrowser returns the credentials of a new page in the browser of p.
func (p *page) sameBrowser(name string) fields {
	return fields{"key": p.credentials["key"], "name": name}
}

func (p *page) reloadAs(name string) *page {
	p.unload()
	return p.join(p.sameBrowser(name))
}

// tryJoin returns the name of the error code of a join in the browser of p.
func (p *page) tryJoin(name string) string {
	next := p.open(nil)
	next.credentials["key"], next.credentials["name"] = p.credentials["key"], name
	return next.request("join", next.credentials)
}

func (d memberDoc) person() bridge.ParticipantID { return cmp.Or(d.Person, d.ID) }

func TestPersonOutlastsConnections(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		want := ann.Self.ID
		expectAnn := func(kind, when string) {
			t.Helper()
			var seen memberDoc
			if host.take(kind, &seen); seen.ID != ann.Self.ID || seen.person() != want || ann.Self.person() != want {
				t.Errorf("%s, the host sees %+v and Ann is %+v; want the person %v", when, seen, ann.Self.memberDoc, want)
			}
		}
		ann = ann.reloadAs("Ann").reloadAs("ann")
		expectAnn("member", "after two reloads")
		ann.ws.Close()
		time.Sleep(2 * resumeTime) // virtual time
		ann = ann.reconnect()
		expectAnn("member", "after a reconnection")
		host.expect("", "renameGuest", fields{"target": ann.Self.ID, "name": "Ann B."})
		ann = ann.reloadAs("Ann B.")
		expectAnn("member", "after a rename")
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{ann.Self.ID}}}})
		expectAnn("elsewhere", "after a move")
		host.take("room", &host.Room)
		host.expect("", "visit", fields{"group": host.Room.Groups[0].ID})
		ann = ann.reloadAs("Ann B.")
		expectAnn("member", "after a reload in a breakout room")
	})
}

func TestOthersAreOtherPersons(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.join()
		ann := w.join(fields{"name": "Ann"})
		ann.request("leave", nil)
		for _, c := range []struct {
			who         string
			credentials fields
		}{
			{"a namesake", fields{"name": "Ann"}},
			{"a client that claims the person", fields{"name": "Ann", "person": ann.Self.ID, "key": ann.Self.ID, "visit": ann.Self.ID}},
			{"the browser's next user", ann.sameBrowser("Bob")},
			{"a next user with the same visit", fields{"key": ann.credentials["key"], "visit": ann.credentials["visit"], "name": "Cy"}},
			{"a next user without a name", ann.sameBrowser("")},
		} {
			p := w.join(c.credentials)
			if p.Self.ID.IsZero() || p.Self.person() == ann.Self.ID {
				t.Errorf("%s is %+v, and Ann was %v", c.who, p.Self.memberDoc, ann.Self.ID)
			}
			p.request("leave", nil)
		}
	})
}

func TestAnotherNameDoesNotRevealAnAccount(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		c := w.openClassroom()
		c.change("pupil")
		first := w.join(fields{"name": "Ann"})
		first.unload()
		otherDevice := w.join(fields{"name": "Ann"})
		if otherDevice.Self.person() != first.Self.ID {
			t.Errorf("on another device, the account is %+v", otherDevice.Self.memberDoc)
		}
		if alias := otherDevice.reloadAs("Anonymous"); !alias.Self.Person.IsZero() {
			t.Errorf("under another name, the account is %+v", alias.Self.memberDoc)
		}
	})
}

func TestRemovalFollowsAReload(t *testing.T) {
	for kind, nextJoin := range map[string]string{"kick": "", "ban": "banned"} {
		for _, name := range []string{"Ann", "Not Ann"} {
			t.Run(kind+" of "+name, func(t *testing.T) {
				inWorld(t, func(t *testing.T, w world) {
					host, ann, namesake := w.join(), w.join(fields{"name": "Ann"}), w.join(fields{"name": "Ann"})
					ann = ann.reloadAs("Ann") // the target is not the first connection
					target := ann.asTarget()
					ann = ann.reloadAs("Ann").reloadAs(name)
					host.expect("", kind, target)
					ann.receives("ended", map[string]string{"kick": "kicked", "ban": "banned"}[kind])
					if namesake.take("ended", nil) {
						t.Error("a namesake was removed")
					}
					if got := ann.tryJoin(name); got != nextJoin {
						t.Errorf("the next join: error %q, want %q", got, nextJoin)
					}
				})
			})
		}
	}
}

func TestRemovalDuringAReload(t *testing.T) {
	for _, c := range []struct {
		name, kind string
		pause      time.Duration
		want       [2]string // the errors of the next joins
	}{
		{"ban", "ban", 0, [2]string{"banned", "banned"}},
		{"kick", "kick", 0, [2]string{"forbidden", ""}},
		{"kick long ago", "kick", 3 * time.Minute, [2]string{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				host, ann := w.join(), w.join(fields{"name": "Ann"})
				host.expect("", "waitingRoom", fields{"on": true})
				ann.unload()
				host.expect("", c.kind, ann.asTarget())
				time.Sleep(c.pause) // virtual time
				if !w.join(fields{"name": "Ann"}).take("waiting", nil) {
					t.Error("a namesake cannot knock")
				}
				if got := [2]string{ann.tryJoin("Ann"), ann.tryJoin("Ann")}; got != c.want {
					t.Errorf("the next joins: errors %q, want %q", got, c.want)
				}
				var last memberDoc
				if host.take("member", &last); !last.Gone {
					t.Errorf("the guest has returned without an admission: %+v", last)
				}
			})
		})
	}
}

func TestRemovalOfADuplicateSparesThePerson(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, duplicate := w.join(), w.join(fields{"name": "Ann"})
		ann := w.join(duplicate.sameBrowser("Ann"))
		duplicate.unload()
		host.expect("", "kick", duplicate.asTarget())
		if ann.take("ended", nil) || ann.reloadAs("Ann").Self.ID.IsZero() {
			t.Error("the removal has reached the other tab")
		}
	})
}

func TestMuteFollowsAReload(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		target := ann.asTarget()
		ann = ann.reloadAs("Not Ann")
		ann.publish(false)
		host.expect("", "mute", target)
		ann.receives("muted", "audio")

		ann.unload()
		host.expect("", "mute", ann.asTarget())
		ann = w.join(ann.sameBrowser("Not Ann"))
		ann.receives("muted", "audio")
		if ann.reloadAs("Not Ann").take("muted", nil) {
			t.Error("the mute was applied twice")
		}
	})
}

func TestAssignmentFollowsAReload(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann, ben := w.join(), w.join(fields{"name": "Ann"}), w.join(fields{"name": "Ben"})
		plan := []groupPlan{{"Red", []bridge.ParticipantID{ann.Self.ID, ben.Self.ID}}, {Name: "Blue"}}
		ann = ann.reloadAs("Ann")
		ben.unload()
		host.expect("", "openBreakouts", fields{"groups": plan})
		ann.take("room", &ann.Room)
		red, blue := ann.Room.Groups[0].ID, ann.Room.Groups[1].ID
		ben = w.join(ben.sameBrowser("Ben"))
		if ann.Room.Group != red || ben.Room.Group != red {
			t.Errorf("Ann is in %v and Ben in %v, want %v", ann.Room.Group, ben.Room.Group, red)
		}
		ben.unload()
		host.expect("", "assign", fields{"target": ben.Self.ID, "group": blue})
		if ben = w.join(ben.sameBrowser("Ben")); ben.Room.Group != blue {
			t.Errorf("Ben is in %v, want %v", ben.Room.Group, blue)
		}
		host.expect("", "renameGuest", fields{"target": ben.Self.ID, "name": "Benjamin"})
		ben.receives("renamed", "Benjamin")
		ann.expect("not found", "renameGuest", fields{"target": ben.Self.ID, "name": "Ann's choice"})
	})
}

// A client of another dialect may ignore the request to mute.
func TestMuteHoldsForTheSuccessor(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		target := ann.asTarget()
		ann = ann.reloadAs("Not Ann")
		ann.publish(false)
		host.expect("", "mute", target)
		var stream streamDoc
		if !host.take("stream", &stream) || stream.Audio != bridge.Muted {
			t.Errorf("the host has the stream %+v", stream)
		}
	})
}

func TestRepeatedRemovalAllowsTheNextJoin(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		host.expect("", "kick", ann.asTarget())
		host.request("kick", ann.asTarget()) // as a second moderator would
		if got := ann.tryJoin("Ann"); got != "" {
			t.Errorf("the next join: error %q", got)
		}
	})
}

func TestPrivateMessageOutlastsAnOutageInAnotherRoom(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{ann.Self.ID}}}})
		ann.ws.Close()
		time.Sleep(time.Second) // virtual time
		host.expect("", "say", fields{"target": ann.Self.ID, "toPerson": true, "text": "while away"})
		ann = ann.reconnect()
		ann.receives("chat", "while away")
		ann.ws.Close()
		time.Sleep(time.Second) // virtual time
		host.expect("", "say", fields{"target": ann.Self.ID, "toPerson": true, "text": "long away"})
		time.Sleep(2 * resumeTime) // virtual time
		ann = ann.reconnect()
		ann.receives("chat", "long away")
	})
}

func TestRemovalDuringAnOutageAllowsTheNextJoin(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann := w.join(), w.join(fields{"name": "Ann"})
		ann.ws.Close()
		time.Sleep(time.Second) // virtual time
		host.expect("", "kick", ann.asTarget())
		ann = ann.reconnect()
		ann.receives("ended", "kicked")
		if got := ann.tryJoin("Ann"); got != "" {
			t.Errorf("the next join: error %q", got)
		}
	})
}

// A client of Ahoy, asn or NkMEDIA would return with its microphone on.
func TestMuteThatCannotWaitIsRefused(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host := w.join()
		ann := w.Join(bridge.JoinRequest{Room: "r", Name: "Ann", User: "ann"})
		if err := ann.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		host.expect("not found", "mute", fields{"target": ann.At.Self.ID})
	})
}
