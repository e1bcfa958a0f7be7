package k3k

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
)

func (s *importSite) contains(got any, texts ...string) {
	s.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(got), text) {
			s.Errorf("got %v, want %q", got, text)
		}
	}
}

func TestImportWithoutRecordsAppliesChangesOfTheController(t *testing.T) {
	// The controller does not date the changes of rooms, invitees, exceptions and invites.
	for _, edited := range []string{"1999-06-01T00:00:00Z", "1999-01-01T00:00:00Z"} {
		afterImport(t, func(s *importSite) {
			s.deleteRecords()
			s.room["password"], s.room["sip_password"], s.invite["expiration"] = "new", "3333333333", "2060-06-01T00:00:00Z"
			s.event["invitees"], s.event["updated_at"], s.exception["status"] = inviteesNamed("ben", "dan"), edited, "cancelled"
			done := s.repeat()
			s.expect(done, "")
			s.contains(done.Replaced, "invitees, password"+noRecord)
			s.contains(s.describe(), "password=new", "ben=pending dan=pending date=Review cancelled=true pin=3333333333 active=true expires=2060")
		})
	}
}

func TestImportWithoutRecordsKeepsAReplacedPassword(t *testing.T) {
	for _, hasNumber := range []bool{true, false} {
		afterImport(t, func(s *importSite) {
			if !hasNumber {
				s.room["sip_id"], s.room["sip_password"] = "", ""
				s.check(s.db.DialIns().Delete(s.Context(), importedRoom))
			}
			s.deleteRecords()
			time.Sleep(time.Minute) // virtual time
			_, err := s.db.Rooms().Change(s.Context(), importedRoom, func(r *persist.StoredRoom) error {
				setPassword(r, "local")
				r.Updated = time.Now()
				return nil
			})
			s.check(err)
			s.expect(s.repeat(), "Dragoman's password"+noRecord)
			s.contains(s.describe(), "password=local")
		})
	}
}

func TestImportWithoutRecordsKeepsNoInviteeThatOneServerLacks(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		_, err := s.db.Meetings().Change(s.Context(), s.id, func(m *persist.Meeting) error {
			m.Attendees, m.Sequence = m.Attendees[:1], m.Sequence+1
			return nil
		})
		s.check(err)
		s.event["invitees"] = inviteesNamed("gus")
		s.expect(s.repeat(), "invitees"+noRecord)
		if got := s.describe(); strings.Contains(got, "pending") {
			s.Errorf("a removed invitee is invited: %s", got)
		}
	})
}

func TestImportWithoutRecordsDeletesARemovedNumber(t *testing.T) {
	afterImport(t, func(s *importSite) {
		if s.tenant == "" {
			return
		}
		s.deleteRecords()
		s.room["sip_id"], s.room["sip_password"] = "", ""
		s.contains(s.repeat().Deleted, "dial-in number of room "+importedRoom)
		s.contains(s.describe(), "cancelled=false active=true")
	})
}

func TestImportWithoutRecordsNamesWhatItCreatesAgain(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		s.check(s.db.Meetings().Delete(s.Context(), s.id))
		s.contains(s.run(ImportOptions{}).Created, "event "+importedEvent)
	})
}

func TestImportWithoutRecordsAcceptsATransferredRoom(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		s.logIn("cora")
		room, err := s.db.Rooms().Get(s.Context(), importedRoom)
		s.check(err)
		from, err := s.db.Accounts().Get(s.Context(), room.Creator)
		s.check(err)
		_, err = s.db.Owners().TransferRoom(s.Context(), persist.Transfer{From: persist.Party{User: from.User}, To: persist.Party{User: "test:cora"}}, importedRoom)
		s.check(err)
		s.room["sip_password"] = "3333333333"
		s.repeat()
		s.contains(s.describe(), "pin=3333333333")
		if room, err = s.db.Rooms().Get(s.Context(), importedRoom); err != nil || room.Creator != persist.AccountOf(bridge.UserID("test:cora")) {
			s.Errorf("the owner is %v, %v", room.Creator, err)
		}
	})
}

func TestImportOverwriteKeepsARevokedCodeOfADeletedEvent(t *testing.T) {
	for _, hasRecords := range []bool{true, false} {
		afterImport(t, func(s *importSite) {
			s.check(s.env.Schedule().Links.RevokeInvite(s.Context(), s.code, persist.AccountOf("test:ann")))
			if hasRecords {
				time.Sleep(10 * 365 * 24 * time.Hour) // virtual time; the revocation's ticket expires
			} else {
				s.deleteRecords()
			}
			s.check(s.db.Meetings().Delete(s.Context(), s.id))
			s.expect(s.run(ImportOptions{Overwrite: true}), "its code stays invalid")
			s.contains(s.describe(), "title=Weekly", "active=false")
		})
	}
}

func TestImportNamesADeletedEvent(t *testing.T) {
	afterImport(t, func(s *importSite) {
		if s.tenant == "" {
			return
		}
		s.changeLocally()
		s.room = nil
		want := []string{"event " + importedEvent + ` "Local" with its room ` + importedRoom}
		if got := s.repeat().Deleted; !slices.Equal(got, want) {
			s.Errorf("deleted: %q, want %q", got, want)
		}
	})
}

// putPIN sets the room's PIN as the APIs do. The issuer is zero for the operator.
func (s *importSite) putPIN(issuer persist.AccountID) {
	time.Sleep(time.Minute) // virtual time
	_, _, err := s.env.Schedule().PINs.Put(s.Context(), pins.Change{Room: importedRoom, PIN: "4444444444", Issuer: issuer})
	s.check(err)
}

// editEvent changes the event's password as its owner does.
func (s *importSite) editEvent() {
	time.Sleep(time.Minute) // virtual time
	_, err := s.db.Meetings().Change(s.Context(), s.id, func(m *persist.Meeting) error {
		setPassword(&m.Room, "local")
		m.Updated, m.Room.Updated = time.Now(), time.Now()
		return nil
	})
	s.check(err)
}

func TestImportKeepsTheOperatorsNumber(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		s.room["sip_id"], s.room["sip_password"] = "", ""
		s.repeat()
		s.putPIN(persist.AccountID{})
		s.repeat()
		s.contains(s.describe(), "pin=4444444444")
	})
}

func TestImportWithoutRecordsKeepsAPasswordFromBeforeTheOperatorsPIN(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		s.editEvent()
		s.putPIN(persist.AccountID{})
		s.repeat()
		s.contains(s.describe(), "password=local")
	})
}

func TestImportWithoutRecordsKeepsThePINOfAnEventEditedLastOnDragoman(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.deleteRecords()
		s.putPIN(persist.AccountOf("test:ann"))
		s.event["updated_at"] = time.Now().Add(time.Second).UTC().Format(time.RFC3339)
		s.editEvent()
		s.repeat()
		s.contains(s.describe(), "pin=4444444444")
	})
}
