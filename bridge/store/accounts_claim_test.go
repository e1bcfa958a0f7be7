package store_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestVerifiedLoginClaimsPlaceholder(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx := t.Context()
		logIn := func(user bridge.UserID, verified bool) persist.AccountID {
			return must(db.Accounts().LogIn(ctx, persist.Account{User: user, Profile: bridge.Profile{Mail: "Ann@example.org", MailVerified: verified}}))(t).ID
		}
		placeholder, ann := logIn(persist.PlaceholderUser("ann@example.org"), true), logIn("test:ann", false)
		m := persist.Meeting{
			ID: persist.NewMeetingID(), Title: "Weekly", Timeless: true, Creator: placeholder, UpdatedBy: placeholder,
			Room: persist.StoredRoom{Spec: bridge.Spec{ID: "r"}, Creator: placeholder}, Attendees: []persist.Attendee{{Account: ann}},
		}
		code := persist.NewInviteCode()
		ok(t, db.Meetings().Create(ctx, m))
		ok(t, db.Invites().Create(ctx, persist.Invite{Code: code, Room: "r", Creator: placeholder, UpdatedBy: placeholder}))
		checkOwner := func(want persist.AccountID) {
			t.Helper()
			e, i := must(db.Meetings().Get(ctx, m.ID, want))(t), must(db.Invites().Get(ctx, code))(t)
			for _, got := range []persist.AccountID{e.Creator, e.UpdatedBy, e.Room.Creator, i.Creator, i.UpdatedBy} {
				same(t, got, want)
			}
			same(t, titles(must(db.Meetings().List(ctx, persist.Query{Viewer: want}))(t).Entries), []string{"Weekly"})
		}
		logIn("test:eve", false)
		checkOwner(placeholder)
		logIn("test:ann", true)
		logIn("test:later", true)
		checkOwner(ann)
		_, err := db.Accounts().Get(ctx, placeholder)
		fails(t, bridge.NotFound, err)
	})
}

func TestFirstLoginCompletesImportedAccount(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		imported := persist.Account{User: "test:ann", Until: persist.NeverLoggedIn(), Attrs: map[string]string{"language": "de"}}
		same(t, must(db.Accounts().LogIn(t.Context(), imported))(t).HasLoggedIn(), false)
		must(db.Accounts().LogIn(t.Context(), persist.Account{User: "test:ann", Attrs: map[string]string{"client": "x"}}))(t)
		got := must(db.Accounts().LogIn(t.Context(), imported))(t)
		same(t, got.HasLoggedIn(), true)
		same(t, got.Attrs, map[string]string{"language": "de", "client": "x"})
	})
}
