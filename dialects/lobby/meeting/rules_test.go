package meeting

import (
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
)

func (p *page) listBans() []banDoc {
	p.T.Helper()
	var reply struct{ Bans []banDoc }
	p.expect("", "bans", nil)
	p.take("reply", &reply)
	return reply.Bans
}

// admitGuest joins a guest, and admits it from the waiting room.
func (p *page) admitGuest() *page {
	p.T.Helper()
	guest := p.join()
	p.take("knock", &guest.Self)
	p.expect("", "admit", guest.asTarget())
	if !guest.take("snapshot", &guest.snapshotDoc) {
		p.T.Fatal("the guest has not entered")
	}
	return guest
}

func (p *page) openGroupWith(other *page) {
	p.T.Helper()
	p.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{p.Self.ID, other.Self.ID}}}})
	other.receives("room", `"group":`)
}

func TestBansFromABreakoutRoom(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, eve, gus, ida := w.join(fields{"name": "Ann"}), w.join(fields{"name": "Eve"}), w.join(), w.join()
		host.openGroupWith(eve)
		host.expect("", "previewBan", eve.asTarget())
		host.receives("reply", `"addressOnly":false,"forMeeting":true`)
		host.expect("", "ban", eve.asTarget())
		host.expect("", "ban", gus.asTarget())
		bans := host.listBans()
		if len(bans) != 2 || bans[0].Name != "Eve" || bans[0].By != "Ann" || bans[0].At.IsZero() || !bans[0].ForMeeting {
			t.Fatalf("bans: %+v", bans)
		}
		first := fields{"ban": bans[0].ID}
		ida.expect("forbidden", "liftBan", first)
		host.expect("", "liftBan", first)
		host.expect("not found", "liftBan", fields{"ban": "unknown"})
		w.open(nil).expect("", "join", eve.credentials)
		w.open(nil).expect("banned", "join", gus.credentials)
	})
}

func TestChatOfAGuestsRoom(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.server.Policy.Create.KeepChat = 10
		host := w.join()
		host.expect("", "waitingRoom", fields{"on": true})
		host.expect("", "say", fields{"text": "before"})
		guest := host.admitGuest()
		if len(guest.Chat) != 0 || guest.Room.Chat != (chatRulesDoc{Kept: 10, HidesEarlier: true}) {
			t.Errorf("the guest gets %+v", guest.snapshotDoc)
		}
		host.expect("", "shareChat", fields{"on": true})
		guest.receives("room", `"shared":true`)
		guest.receives("chat", `"earlier":true`)
		host.expect("", "say", fields{"text": "after"})
		if m := (chatDoc{}); !guest.take("chat", &m) || m.Earlier {
			t.Errorf("the new message is %+v", m)
		}
		host.expect("", "clearChat", nil)
		guest.receives("chatCleared", "")
	})
}

func TestReachingPeople(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		host.expect("", "noChat", fields{"on": true})
		guest.receives("room", `"sparesModerators":true`)
		host.expect("", "say", fields{"text": "page 42"})
		guest.expect("", "say", fields{"text": "no book", "target": host.Self.ID})
		must(t, guest.ws.WriteJSON(fields{"type": "say", "text": "to all"}))
		guest.receives("result", `"message":"chat is switched off","reason":{"kind":"refusal.chatOff"`)

		host.expect("", "waitingRoom", fields{"on": true})
		late, delay := w.join(), fields{"text": "ten minutes"}
		guest.expect("forbidden", "messageWaiting", delay)
		host.expect("", "messageWaiting", delay)
		late.receives("notice", "to the waiting room: ten minutes")
	})
}

func TestDisabledMicrophones(t *testing.T) {
	for name, inGroup := range map[string]bool{"main room": false, "breakout room": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				host, guest := w.join(), w.join()
				if inGroup {
					host.openGroupWith(guest)
				}
				host.expect("", "noMicrophones", fields{"on": true})
				host.receives("room", `"own":false`)
				guest.receives("room", `"own":true`)
				guest.publish(false)
				host.receives("stream", `"audio":3,"video":1`)
				host.expect("", "allowSpeaking", guest.asTarget())
				guest.receives("room", `"own":false`)
				guest.expect("", "tracks", fields{"audio": bridge.Live})
				host.receives("stream", `"audio":1`)
				host.expect("", "endSpeaking", guest.asTarget())
				guest.receives("room", `"own":true`)
				if inGroup {
					guest.expect("", "visit", nil)
				} else {
					host.expect("", "noMicrophones", nil)
				}
				if !guest.take("room", &guest.Room) || guest.Room.Microphones != nil {
					t.Errorf("the rule still applies: %+v", guest.Room)
				}
				host.receives("stream", "")
				guest.receives("stream", `"audio":2`)
			})
		})
	}
}

func TestScreensAndCamerasInABreakoutRoom(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host, guest := w.join(), w.join()
		host.openGroupWith(guest)
		guest.publish(true)
		host.expect("", "limitScreens", fields{"on": true})
		guest.receives("room", `"screensLimited":true`)
		guest.receives("unpublished", `"screen":true`)
		guest.receives("notice", "notice.screens.limited")
		host.receives("member", `"noScreen":true`)
		host.expect("", "allowScreen", fields{"target": guest.Self.ID, "on": true})
		guest.receives("notice", "notice.screens.allowed")
		guest.publish(true)

		host.expect("not found", "stopCamera", guest.asTarget())
		guest.publish(false)
		host.expect("", "stopCamera", guest.asTarget())
		guest.receives("muted", "video")
		host.receives("stream", `"audio":1,"video":2`)
		guest.expect("", "tracks", fields{"audio": bridge.Live, "video": bridge.Live})
		host.receives("stream", `"audio":1,"video":1`)
	})
}

func TestRenamingAGuest(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host := w.join()
		host.expect("", "waitingRoom", fields{"on": true})
		guest := host.admitGuest()
		host.expect("bad request", "renameGuest", guest.asTarget())
		host.expect("", "renameGuest", fields{"target": guest.Self.ID, "name": "Gus"})
		guest.receives("renamed", "Gus")
		for _, name := range []any{"Gus", guest.credentials["name"]} {
			if tab := w.join(fields{"key": guest.credentials["key"], "name": name}); tab.Self.Name != "Gus" {
				t.Errorf("under the name %s, the guest returns as %+v", name, tab.Self)
			}
		}

		host.openGroupWith(guest)
		host.expect("", "renameGuest", fields{"target": guest.Self.ID, "name": "Gustav"})
		guest.receives("renamed", "Gustav")
		guest.expect("", "rename", fields{"name": "G."})
		if guest.take("renamed", nil) {
			t.Error("the guest's own change is reported as a moderator's")
		}

		host.expect("", "closeBreakouts", nil)
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Speaker}, nil
		}
		host.expect("forbidden", "renameGuest", fields{"target": host.admitGuest().Self.ID, "name": "Gus"})
	})
}

func TestDebriefing(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.join()
		guest, away := w.join(), w.join()
		away.ws.Close()
		time.Sleep(time.Second) // virtual time
		must(t, bridge.RunCommands(t.Context(), w.Rooms, "r", "test", bridge.Debrief{Scope: bridge.DebriefNonModerators}))
		guest.receives("ended", "debriefed")
		time.Sleep(time.Minute) // virtual time
		away.reconnect().receives("ended", "debriefed")
	})
}
