package meeting

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func TestMoveBringsTheRoomsChat(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.server.Policy.Create.KeepChat = 10
		host := w.join()
		host.expect("", "say", fields{"text": "cleared"})
		guest := w.join()
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID}}}})
		host.expect("", "clearChat", nil)
		host.expect("", "say", fields{"text": "missed"})
		host.expect("", "closeBreakouts", nil)
		var moved movedDoc
		if guest.take("moved", &moved); len(moved.Chat) != 1 || moved.Chat[0].Text != "missed" || len(moved.Cleared) != 1 {
			t.Errorf("the guest returns with %+v", moved)
		}
	})
}

func TestMoveHidesChatFromBeforeAnAdmission(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.server.Policy.Create.KeepChat = 10
		host := w.join()
		host.expect("", "waitingRoom", fields{"on": true})
		host.expect("", "say", fields{"text": "hidden"})
		guest := w.join()
		host.take("knock", &guest.Self)
		host.expect("", "admit", guest.asTarget())
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID}}}})
		host.expect("", "say", fields{"text": "missed"})
		host.expect("", "closeBreakouts", nil)
		var moved movedDoc
		if guest.take("moved", &moved); len(moved.Chat) != 1 || moved.Chat[0].Text != "missed" {
			t.Errorf("the guest returns with %+v", moved)
		}
	})
}

func TestPrivateMessageToAPerson(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, ann, ben := w.join(), w.join(fields{"name": "Ann"}), w.join()
		to := func(person bridge.ParticipantID, text string) fields {
			return fields{"target": person, "toPerson": true, "text": text}
		}
		person := ann.Self.ID
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{person, ben.Self.ID}}}})
		ann.request("leave", nil)
		nextUser := w.join(fields{"key": ann.credentials["key"]})
		namesake := w.join(fields{"name": "Ann"})
		host.expect("not found", "say", to(person, "absent"))
		host.expect("not found", "say", to(bridge.ParticipantID{}, "no recipient"))

		ann = w.join(fields{"key": ann.credentials["key"], "name": "Ann"})
		host.expect("", "assign", fields{"target": ann.Self.ID, "group": ann.Room.Groups[0].ID})
		host.expect("", "say", to(person, "question"))
		host.receives("chat", `"toName":"Ann"`)
		ann.receives("chat", `"person":"`+host.Self.ID.String())
		ann.expect("", "say", to(host.Self.ID, "answer"))
		ann.receives("chat", "answer")
		host.receives("chat", `"person":"`+person.String())
		for _, p := range []*page{ben, nextUser, namesake} {
			if p.take("chat", nil) {
				t.Errorf("%s has received a private message", p.Self.Name)
			}
		}

		host.take("notice", nil)
		time.Sleep(2 * bridge.DeliveryTimeout) // virtual time
		if host.take("notice", nil) {
			t.Error("the sender got a notice although the message has arrived")
		}
		host.expect("", "noChat", fields{"on": true})
		ann.expect("", "say", to(host.Self.ID, "to a moderator"))
		ann.expect("not supported", "say", to(namesake.Self.ID, "to a guest"))
	})
}

func TestPrivateMessageToAnotherDialect(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host := w.join()
		other, err := w.Rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Name: "Anna", Shows: bridge.ShowsPrivateChat})
		must(t, err)
		q := fields{"target": other.At.Self.ID, "toPerson": true, "text": "hello"}
		host.expect("", "say", q)
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{host.Self.ID}}}})
		host.expect("not found", "say", q)
	})
}
