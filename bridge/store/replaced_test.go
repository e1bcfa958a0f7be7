package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/pins"
	"dragoman/bridge/store"
)

// accessSite is a store with the services of a node that decide on admission.
type accessSite struct {
	*testing.T
	url      string
	keys     []bridge.Secret // the current one first
	db       *store.DB
	local    *bridge.Local
	host     *access.Host
	revoked  *gate.Revocations
	schedule *schedule.Service
}

type fixedKeys struct{}

func (fixedKeys) Key(use string) []byte { return []byte(persist.HashStreamKey(bridge.Secret(use))) }

func startSite(t *testing.T, url string, key bridge.Secret) *accessSite {
	s := &accessSite{T: t, url: url, keys: []bridge.Secret{key}}
	s.start()
	t.Cleanup(s.stop)
	return s
}

func (s *accessSite) config() store.Config {
	return store.Config{URL: s.url, Key: s.keys[0], PreviousKeys: s.keys[1:]}
}

func (s *accessSite) start() {
	db, log := must(store.Open(s.Context(), s.config()))(s), slog.New(slog.DiscardHandler)
	ok(s, db.RegisterNode(s.Context(), "1", "node1"))
	s.db, s.local = db, bridge.NewLocal(bridge.LocalConfig{Invite: access.CheckInvite(db), Checkpoints: db.Checkpoints()})
	s.revoked = gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, log)
	s.host = access.New(access.Config{Rooms: s.local, Local: s.local, Store: db, Revocations: s.revoked})
	s.schedule = schedule.New(mailed.Env{Store: db, Host: s.host, IDs: fixedKeys{}, Revocations: s.revoked, Log: log})
}

func (s *accessSite) stop() {
	if ctx := context.WithoutCancel(s.Context()); s.db != nil {
		s.local.Close(ctx)
		ok(s, errors.Join(s.db.UnregisterNode(ctx, "1"), s.db.Close()))
		s.db = nil
	}
}

func (s *accessSite) backUp() []byte {
	var b bytes.Buffer
	must(s.db.Backup(s.Context(), &b, s.db.IdentityKey()))(s)
	return b.Bytes()
}

func (s *accessSite) restore(data []byte) store.RestoreReport {
	s.Helper()
	s.stop()
	b := must(store.ReadBackup(bytes.NewReader(data)))(s)
	must(b.Restore(s.Context(), s.config(), store.RestoreOptions{Replace: true}))(s)
	s.start()
	same(s, must(s.db.Check(s.Context()))(s).Problems, []string(nil))
	return b.Report()
}

// passDay deletes the revocations that are stored for a day.
func (s *accessSite) passDay() {
	raw := openRaw(s, s.url)
	must(raw.ExecContext(s.Context(), `DELETE FROM tickets WHERE expires < $1`, time.Now().Add(25*time.Hour).UnixMicro()))(s)
	ok(s, raw.Close())
}

func (s *accessSite) joins(req bridge.JoinRequest) bool {
	session, err := s.host.Join(s.Context(), req)
	if err == nil {
		ok(s, session.Leave(s.Context(), bridge.ByWish))
	}
	return err == nil
}

// A right is one way into a room.
type right struct {
	admits   func(*accessSite) bool
	withdraw func(*accessSite) error
}

type rights map[string]right

var (
	owner    = schedule.Actor{Person: schedule.Person{Account: persist.AccountOf("test:owner")}, Options: schedule.Options{AlwaysDialIn: true}}
	tomorrow = persist.Moment{At: time.Now().Add(48 * time.Hour)}
)

func (s *accessSite) createKept(room bridge.RoomID, password bridge.Secret) {
	spec := bridge.Spec{ID: room, Keep: true, Secrets: bridge.WithRoomPassword(nil, password)}
	spec.Default = bridge.Speaker
	ok(s, s.db.Rooms().Create(s.Context(), persist.StoredRoom{Spec: spec}))
}

func (s *accessSite) setPassword(room bridge.RoomID, password bridge.Secret) error {
	_, err := s.db.Rooms().Change(s.Context(), room, func(r *persist.StoredRoom) error {
		r.Spec.Secrets = bridge.WithRoomPassword(nil, password)
		return nil
	})
	return err
}

func (s *accessSite) issueLink(room bridge.RoomID) right {
	link := must(s.host.IssueLink(s.Context(), room, true, time.Time{}))(s)
	return right{
		func(s *accessSite) bool { return s.joins(bridge.JoinRequest{Room: room, Secret: link}) },
		func(s *accessSite) error { return s.host.RevokeLink(s.Context(), room, link) },
	}
}

func (s *accessSite) issuePIN(room bridge.RoomID) right {
	n, _, err := s.schedule.PINs.Put(s.Context(), pins.Change{Room: room})
	ok(s, err)
	return right{
		func(s *accessSite) bool { return errorOf(s.schedule.PINs.Identify(s.Context(), n.ID, n.PIN)) == nil },
		func(s *accessSite) error {
			_, _, err := s.schedule.PINs.Put(s.Context(), pins.Change{Room: room, PIN: bridge.Secret(persist.NewDialInNumber())})
			return err
		},
	}
}

func errorOf[T any](_ T, err error) error { return err }

func (s *accessSite) issueStreamKey(room bridge.RoomID, withdraw func(*accessSite, bridge.UUID) error) right {
	id := bridge.NewUUID()
	ok(s, s.db.StreamKeys().Create(s.Context(), persist.StreamKey{ID: id, Hash: id.String(), Room: room}))
	return right{func(s *accessSite) bool {
		k, err := s.db.StreamKeys().Get(s.Context(), id)
		return err == nil && !k.Disabled && s.host.CheckGrant(s.Context(), k.Grant()) == nil
	}, func(s *accessSite) error { return withdraw(s, id) }}
}

func (s *accessSite) issueRoute(id string, later *persist.CallRoute) right {
	put := func(s *accessSite, r *persist.CallRoute) error {
		return s.db.DialIns().ChangeRoute(s.Context(), id, func([]persist.CallRoute) (*persist.CallRoute, error) { return r, nil })
	}
	ok(s, put(s, &persist.CallRoute{Trunk: &persist.Trunk{}, Secret: "first"}))
	return right{func(s *accessSite) bool {
		return slices.ContainsFunc(must(s.db.DialIns().Routes(s.Context()))(s), func(r persist.CallRoute) bool { return r.ID == id && r.Secret == "first" })
	}, func(s *accessSite) error { return put(s, later) }}
}

// issueKeptRights creates the operator's rooms, with each kind of credential.
func (s *accessSite) issueKeptRights(name string) rights {
	room, rekeyed, user := bridge.RoomID(name), bridge.RoomID(name+"-rekeyed"), bridge.UserID("test:"+name+"-banned")
	s.createKept(room, "secret")
	s.createKept(rekeyed, "first")
	joinsAsUser := bridge.JoinRequest{Room: room, Secret: "secret", User: user}
	return rights{
		"link": s.issueLink(room), "PIN": s.issuePIN(room),
		"stream key": s.issueStreamKey(room, func(s *accessSite, id bridge.UUID) error { return s.db.StreamKeys().Delete(s.Context(), id) }),
		"disabled key": s.issueStreamKey(room, func(s *accessSite, id bridge.UUID) error {
			return errorOf(s.db.StreamKeys().Change(s.Context(), id, func(k *persist.StreamKey) error { k.Disabled = true; return nil }))
		}),
		"trunk": s.issueRoute(name+"1", nil), "trunk's password": s.issueRoute(name+"2", &persist.CallRoute{Trunk: &persist.Trunk{}, Secret: "second"}),
		"password": {
			func(s *accessSite) bool { return s.joins(bridge.JoinRequest{Room: rekeyed, Secret: "first"}) },
			func(s *accessSite) error { return s.setPassword(rekeyed, "second") },
		},
		"ban": {func(s *accessSite) bool { return s.joins(joinsAsUser) }, func(s *accessSite) error {
			target := must(s.host.Join(s.Context(), joinsAsUser))(s)
			return bridge.RunCommands(s.Context(), s.local, room, "admin", bridge.Kick{Target: target.At.Self.ID, Ban: true})
		}},
	}
}

func (s *accessSite) createMeeting(invitees ...string) persist.Meeting {
	m := persist.Meeting{ID: persist.NewMeetingID(), Room: schedule.NewRoom(owner.Account, bridge.Settings{}), Starts: tomorrow, Ends: tomorrow}
	for _, name := range invitees {
		m.Attendees = append(m.Attendees, persist.Attendee{Account: account(s, s.db, name), Role: bridge.Moderator, Invitation: persist.NewInvitation()})
	}
	must(s.schedule.Create(s.Context(), owner, m))(s)
	return must(s.schedule.FindRoom(s.Context(), m.Room.Spec.ID))(s)
}

func inviteeRight(m persist.Meeting, name string, role bridge.Role) right {
	who := schedule.Person{Account: persist.AccountOf(bridge.UserID("test:" + name))}
	return right{func(s *accessSite) bool {
		found, err := s.schedule.FindRoom(s.Context(), m.Room.Spec.ID)
		return err == nil && must(s.schedule.AccessOf(s.Context(), who, found))(s).Role >= role
	}, func(s *accessSite) error { return s.schedule.RemoveAttendees(s.Context(), owner, m.ID, who.Is) }}
}

func (s *accessSite) issueInvite(m persist.Meeting, withdraw func(*accessSite, persist.Invite) error) right {
	i := must(s.schedule.CreateInvite(s.Context(), owner, m.Room.Spec.ID, time.Time{}))(s)
	return right{func(s *accessSite) bool {
		found, err := s.db.Invites().Get(s.Context(), i.Code)
		return err == nil && found.Good(time.Now()) && s.schedule.Links.IsActive(s.Context(), found)
	}, func(s *accessSite) error { return withdraw(s, i) }}
}

func revokeInvite(s *accessSite, i persist.Invite) error {
	return s.schedule.Links.RevokeInvite(s.Context(), i.Code, owner.Account)
}

// issueRights creates one right of each kind.
func (s *accessSite) issueRights(name string) rights {
	all, issued := s.issueKeptRights(name), time.Now()
	m := s.createMeeting(name+"-invitee", name+"-co-host")
	all["invitee"], all["invite"] = inviteeRight(m, name+"-invitee", bridge.Speaker), s.issueInvite(m, revokeInvite)
	all["co-host"] = right{inviteeRight(m, name+"-co-host", bridge.Moderator).admits, func(s *accessSite) error {
		return errorOf(s.schedule.ChangeAttendees(s.Context(), owner, m.ID, func(m *persist.Meeting) error {
			m.Attendees[len(m.Attendees)-1].Role = bridge.Speaker
			return nil
		}))
	}}
	all["expiry"] = s.issueInvite(m, func(s *accessSite, i persist.Invite) error {
		return errorOf(s.schedule.SetExpiry(s.Context(), owner, i, issued))
	})
	all["pruned invite"] = s.issueInvite(s.createMeeting(), func(s *accessSite, i persist.Invite) error {
		return errors.Join(revokeInvite(s, i), s.db.PruneInvites(s.Context(), i.Room))
	})
	login := gate.Login{User: bridge.UserID("test:" + name + "-user"), Issued: issued}
	account(s, s.db, name+"-user")
	all["login"] = right{
		func(s *accessSite) bool { return errorOf(s.revoked.Verify(s.Context(), login)) == nil },
		func(s *accessSite) error { return errorOf(s.revoked.Revoke(s.Context(), login.User, 0)) },
	}
	signIn := gate.NewSignIn(bridge.UserID("test:"+name), issued, time.Hour)
	all["sign-in"] = right{
		func(s *accessSite) bool { return s.revoked.VerifySignIn(s.Context(), signIn) == nil },
		func(s *accessSite) error { return s.revoked.SignOut(s.Context(), signIn) },
	}
	token := bridge.Grant{ID: bridge.GrantID("token-" + name), Kind: bridge.GrantToken, Room: "r", Issued: issued}
	all["token"] = right{
		func(s *accessSite) bool { return s.revoked.CheckGrant(s.Context(), token) == nil },
		func(s *accessSite) error { return s.revoked.RevokeInRoom(s.Context(), token, time.Now()) },
	}
	all["newest PIN"] = s.issuePIN(m.Room.Spec.ID)
	return all
}

func (s *accessSite) withdraw(all rights) {
	s.Helper()
	for name, r := range all {
		if err := r.withdraw(s); err != nil {
			s.Fatalf("%s: %v", name, err)
		}
	}
}

func (s *accessSite) expect(admits bool, all rights) {
	s.Helper()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name].admits(s) != admits {
			s.Errorf("%s: admits is %v", name, !admits)
		}
	}
}

func TestRestoreKeepsWithdrawals(t *testing.T) {
	for _, days := range []int{0, 1} {
		t.Run(fmt.Sprint(days, " days later"), func(t *testing.T) {
			forEachURL(t, func(t *testing.T, url string) {
				s := startSite(t, url, key)
				valid, withdrawn := s.issueRights("valid"), s.issueRights("withdrawn")
				older := s.backUp()
				account(t, s.db, "later")
				data := s.backUp()
				s.expect(true, withdrawn)
				s.withdraw(withdrawn)
				if days > 0 {
					s.passDay()
				}
				for _, backup := range [][]byte{data, data, older, data} {
					r := s.restore(backup)
					s.expect(false, withdrawn)
					s.expect(true, valid)
					text := fmt.Sprint(r.Kept)
					for _, want := range []string{"invitee withdrawn-invitee@example.org", "logins of test:withdrawn-user", "{withdrawn link-", "{withdrawn ban of"} {
						if !strings.Contains(text, want) || strings.Contains(text, "valid") {
							t.Errorf("kept %s, want %q", text, want)
						}
					}
					same(t, []any{r.Unread, r.KeptOthers > 0, len(r.Rooms) + len(r.Erased)}, []any{nil, true, 0})
				}
				same(t, s.joins(bridge.JoinRequest{Room: "withdrawn-rekeyed", Secret: "second"}), true)
				page := must(s.db.Meetings().List(t.Context(), persist.Query{Viewer: persist.AccountOf("test:withdrawn-invitee")}))(t)
				same(t, len(page.Entries), 0)
				page = must(s.db.Meetings().List(t.Context(), persist.Query{Viewer: persist.AccountOf("test:withdrawn-co-host"), Attendees: 1}))(t)
				same(t, []int{page.Entries[0].Invited, len(page.Entries[0].Attendees)}, []int{1, 1})
			})
		})
	}
}

// A record that the replaced store has never had is no revocation.
func TestRestoreOverUnrelatedOrOlderStore(t *testing.T) {
	for _, e := range engines {
		t.Run(e.name, func(t *testing.T) {
			s := startSite(t, e.url(t), key)
			first := s.issueRights("first")
			ok(t, s.setPassword("first-rekeyed", "earlier"))
			older := s.backUp()
			ok(t, s.setPassword("first-rekeyed", "first"))
			second := s.issueRights("second")
			first["later PIN"], first["later link"] = s.issuePIN("configured"), s.issueLink("first")
			data := s.backUp()

			fresh, other, staging := startSite(t, e.url(t), key), startSite(t, e.url(t), newKey), startSite(t, e.url(t), key)
			other.withdraw(other.issueRights("first"))
			staging.restore(older)
			staging.issueRights("staging")
			s.restore(older)
			for _, target := range []*accessSite{fresh, other, staging, s} {
				r := target.restore(data)
				target.expect(true, first)
				target.expect(true, second)
				same(t, []any{len(r.Kept), len(r.Rooms), errors.Is(r.Unread, store.ErrOtherSite)}, []any{0, 0, target == other})
			}
		})
	}
}

// A snapshot of the disk has the location of the original, and its node may have run since the backup.
func TestRestoreOverRolledBackFile(t *testing.T) {
	for _, runs := range []bool{false, true} {
		file := filepath.Join(t.TempDir(), "store.db")
		s := startSite(t, "sqlite:"+file, key)
		s.createKept("board", "first")
		s.stop()
		earlier := must(os.ReadFile(file))(t)
		s.start()
		all := rights{"PIN": s.issuePIN("board")}
		if runs {
			account(t, s.db, "ann")
		}
		data := s.backUp()
		s.stop()
		ok(t, os.WriteFile(file, earlier, 0o600))
		if runs {
			s.start()
		}
		same(t, s.restore(data).Unordered, true)
		s.expect(true, all)
	}
}

// A site that has moved since the backup has another location.
func TestRestoreOverMovedStore(t *testing.T) {
	for _, e := range engines {
		s, moved := startSite(t, e.url(t), key), startSite(t, e.url(t), key)
		m := s.createMeeting("ann")
		s.createKept("board", "secret")
		all := rights{"invitee": inviteeRight(m, "ann", bridge.Speaker), "PIN": s.issuePIN("board"), "link": s.issueLink("board")}
		account(t, s.db, "bob")
		data := s.backUp()
		s.withdraw(all)
		s.passDay()
		moved.restore(s.backUp())
		moved.restore(data)
		moved.expect(false, all)
	}
}

func TestRestoreUndoesDeletions(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		deleted, cancelled := s.createMeeting("ann", "bob"), s.createMeeting("ann")
		s.createKept("replaced", "first")
		s.setPasswords("replaced", bridge.WithRoomPassword(roleSecrets{bridge.Moderator: "chair"}, "first"), bridge.NoRole)
		valid := s.issueKeptRights("board")
		valid["invitee"], valid["invite"] = inviteeRight(deleted, "ann", bridge.Moderator), s.issueInvite(deleted, nil)
		valid["invitee of cancelled"], valid["invite of cancelled"] = inviteeRight(cancelled, "ann", bridge.Moderator), s.issueInvite(cancelled, nil)
		withdrawn := rights{"link": s.issueLink("board"), "invitee": inviteeRight(deleted, "bob", bridge.Speaker), "invite": s.issueInvite(cancelled, revokeInvite)}
		ofReplaced := s.issueLink("replaced")
		data := s.backUp()

		s.withdraw(withdrawn)
		keeper := owner
		keeper.KeepsCancelled = true
		must(s.schedule.Cancel(t.Context(), owner, deleted, ""))(t)
		must(s.schedule.Cancel(t.Context(), keeper, cancelled, ""))(t)
		for _, room := range []bridge.RoomID{"board", "replaced"} {
			ok(t, s.host.DeleteKept(t.Context(), room, func() error { return nil }))
		}
		s.createKept("replaced", "second")
		withdrawn["link of a replaced room"] = ofReplaced
		r := s.restore(data)
		s.expect(true, valid)
		s.expect(false, withdrawn)
		same(t, s.joins(bridge.JoinRequest{Room: "replaced", Secret: "first"}), false)
		same(t, s.joins(bridge.JoinRequest{Room: "replaced", Secret: "chair"}), false)
		same(t, r.Rooms, slices.Sorted(slices.Values([]bridge.RoomID{"board", deleted.Room.Spec.ID, cancelled.Room.Spec.ID})))
	})
}

func TestRestoreAfterKeyRotation(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		all := s.issueRights("a")
		data := s.backUp()
		s.withdraw(all)
		s.stop()
		db := openAs(t, url, newKey, key)
		must(db.RotateKey(t.Context(), store.Rotation{Identity: identity, Offline: true}))(t)
		ok(t, db.Close())
		s.keys = []bridge.Secret{newKey}
		s.restore(data)
		s.expect(false, all)
		same(t, s.db.IdentityKey(), identity) // the backup's may have leaked

		s.keys = []bridge.Secret{key}
		same(t, s.restore(data).Unread, store.ErrWrongKey)
		s.expect(true, all)
	})
}

func TestRestoreReportsLosses(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		record := func(location string) store.LostRecording {
			var e recording.Entry
			e.ID, e.Room, e.Location = bridge.NewUUID(), "r", location
			ok(t, s.db.Recordings().Create(t.Context(), e))
			return store.LostRecording{ID: e.ID.String(), Room: "r", Location: location}
		}
		record("earlier.webm")
		account(t, s.db, "ann")
		data := s.backUp()
		later := record("later.webm")
		must(s.revoked.Revoke(t.Context(), "test:ann", 0))(t)
		_, _, err := s.db.Erase(t.Context(), store.Person{Users: []bridge.UserID{"test:ann"}})
		ok(t, err)
		r := s.restore(data)
		same(t, []any{r.Recordings, r.Erased}, []any{[]store.LostRecording{later}, []bridge.UserID{"test:ann"}})

		damage := func(statement string) store.RestoreReport {
			s.stop()
			raw := openRaw(t, url)
			must(raw.ExecContext(t.Context(), statement))(t)
			ok(t, raw.Close())
			return s.restore(data)
		}
		same(t, damage(`UPDATE tickets SET value = 'damaged'`).Damaged, 3)
		failsWith(t, damage(`ALTER TABLE invites RENAME COLUMN active TO damaged`).Unread, "table invites")
	})
}

// The link that an undone revocation has retired, and the links of a transferred room, admit as in the replaced store.
func TestRestoreKeepsWhatLimitsARevocation(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		m := s.createMeeting("ann")
		must(s.db.Accounts().Change(t.Context(), m.Attendees[0].Account, func(a *persist.Account) error { a.MailVerified = true; return nil }))(t)
		link := must(s.schedule.Links.IssuePersonal(t.Context(), m, "ann@example.org"))(t)
		data := s.backUp()
		at := time.Now()
		same(t, len(must(s.schedule.Links.RevokeLinks(t.Context(), "test:ann", at))(t)), 1)
		same(t, len(must(s.schedule.Links.RestoreLinks(t.Context(), "test:ann", at))(t)), 1)
		ok(t, gate.Exemption{Until: time.Now().UnixMicro()}.Save(t.Context(), s.db.Tickets(), owner.Account.Issuer(), string(m.Room.Spec.ID)))
		must(s.revoked.Revoke(t.Context(), "test:owner", 0))(t)
		const stamps = "0123456789abcdef"
		ok(t, s.db.Tickets().Put(t.Context(), persist.TicketHistory, "password stamps/asn/0", []byte(stamps), at.AddDate(100, 0, 0)))
		s.restore(data)
		same(t, s.schedule.Links.IsActive(t.Context(), must(s.db.Invites().Get(t.Context(), link.Code))(t)), true)
		same(t, string(must(s.db.Tickets().Get(t.Context(), "password stamps/asn/0"))(t)), stamps)
	})
}

func TestRestoreKeepsAModeratorsPassword(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		s.createKept("board", "first")
		link := must(s.host.IssueLink(t.Context(), "board", true, time.Time{}))(t)
		data := s.backUp()
		moderator := must(s.host.Join(t.Context(), bridge.JoinRequest{Room: "board", Secret: link}))(t)
		ok(t, moderator.Do(t.Context(), bridge.SetSecrets{Secrets: bridge.WithRoomPassword(nil, "second")}))
		s.restore(data)
		same(t, s.joins(bridge.JoinRequest{Room: "board", Secret: "first"}), false)
		same(t, s.joins(bridge.JoinRequest{Room: "board", Secret: "second"}), true)
	})
}

func TestRestoreKeepsALaterInvitation(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		m := s.createMeeting("ann")
		change := func(f func(*persist.Meeting)) persist.Meeting {
			must(s.schedule.ChangeAttendees(t.Context(), owner, m.ID, func(m *persist.Meeting) error { f(m); return nil }))(t)
			return must(s.schedule.FindRoom(t.Context(), m.Room.Spec.ID))(t)
		}
		guest := persist.Attendee{Contact: persist.Contact{Mail: "gus@example.org"}, Role: bridge.Speaker, Invitation: persist.NewInvitation()}
		first := change(func(m *persist.Meeting) { m.Attendees = append(m.Attendees, guest) })
		data := s.backUp()
		change(func(m *persist.Meeting) { m.Attendees = nil })
		second := change(func(m *persist.Meeting) {
			for _, a := range first.Attendees {
				a.Role, a.Invitation = bridge.Speaker, persist.NewInvitation()
				m.Attendees = append(m.Attendees, a)
			}
		})
		for range 2 {
			expectText(t, fmt.Sprint(s.restore(data).Kept), true, "earlier invitation of ann@example.org", "earlier invitation of gus@example.org")
			same(t, must(s.schedule.FindRoom(t.Context(), m.Room.Spec.ID))(t).Attendees, second.Attendees)
			s.expect(true, rights{"ann": inviteeRight(m, "ann", bridge.Speaker)})
			for i, a := range first.Attendees {
				same(t, s.revoked.CheckGrant(t.Context(), a.Grant(m)) == nil, false)
				ok(t, s.revoked.CheckGrant(t.Context(), second.Attendees[i].Grant(m)))
			}
		}
	})
}

type roleSecrets = map[bridge.Role]bridge.Secret

func (s *accessSite) setPasswords(room bridge.RoomID, all roleSecrets, defaultRole bridge.Role) {
	must(s.db.Rooms().Change(s.Context(), room, func(r *persist.StoredRoom) error {
		r.Spec.Secrets, r.Spec.Default = all, defaultRole
		return nil
	}))(s)
}

func TestRestoreOverlaysPasswords(t *testing.T) {
	all := func(moderator, others bridge.Secret) roleSecrets {
		p := roleSecrets{bridge.Moderator: moderator, bridge.Speaker: others, bridge.Listener: others}
		maps.DeleteFunc(p, func(_ bridge.Role, secret bridge.Secret) bool { return secret == "" })
		return p
	}
	for name, c := range map[string]struct {
		defaultRole bridge.Role
		later, want roleSecrets
	}{
		"removed":                         {bridge.Speaker, all("chair", ""), all("chair", "first")},
		"removed and changed":             {bridge.Speaker, all("new", ""), all("new", "first")},
		"moderator's withdrawn":           {bridge.Speaker, all("", "first"), all("", "first")},
		"everyone has become a moderator": {bridge.NoRole, all("", "first"), all("chair", "first")},
		"moderator's given to everyone":   {bridge.NoRole, all("", "chair"), all("", "chair")},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSite(t, "sqlite:"+filepath.Join(t.TempDir(), "store.db"), key)
			s.createKept("board", "first")
			s.setPasswords("board", all("chair", "first"), c.defaultRole)
			data := s.backUp()
			s.setPasswords("board", c.later, c.defaultRole)
			same(t, len(s.restore(data).Kept) == 0, maps.Equal(c.want, all("chair", "first")))
			same(t, must(s.db.Rooms().Get(t.Context(), "board"))(t).Spec.Secrets, c.want)
			same(t, s.joins(bridge.JoinRequest{Room: "board"}), false)
		})
	}
}

func TestRestoreOverlaysAModeratorsPasswords(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		set := func(room bridge.RoomID, password bridge.Secret) {
			moderator := must(s.host.Join(t.Context(), bridge.JoinRequest{Room: room, Secret: "chair"}))(t)
			ok(t, moderator.Do(t.Context(), bridge.SetSecrets{Secrets: bridge.WithRoomPassword(nil, password)}))
		}
		chair := roleSecrets{bridge.Moderator: "chair"}
		s.createKept("opened", "")
		s.setPasswords("opened", chair, bridge.Speaker)
		set("opened", "first")
		s.createKept("rekeyed", "")
		s.setPasswords("rekeyed", bridge.WithRoomPassword(chair, "first"), bridge.Speaker)
		s.stop()
		s.start()
		data := s.backUp()
		set("opened", "")
		s.setPasswords("rekeyed", chair, bridge.Speaker)
		set("rekeyed", "second")
		same(t, s.restore(data).Kept, []store.Withdrawal{{Room: "rekeyed", What: "earlier passwords"}})
		for room, want := range map[bridge.RoomID]bridge.Secret{"opened": "first", "rekeyed": "second"} {
			for _, given := range []bridge.Secret{"", "first", "second"} {
				same(t, s.joins(bridge.JoinRequest{Room: room, Secret: given}), given == want)
			}
		}
	})
}

func TestRestoreOverEqualStore(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		s := startSite(t, url, key)
		s.issueRights("valid")
		s.withdraw(s.issueRights("withdrawn"))
		s.stop()
		db := must(store.OpenExisting(t.Context(), s.config()))(t)
		var data bytes.Buffer
		must(db.Backup(t.Context(), &data, db.IdentityKey()))(t)
		ok(t, db.Close())
		r := s.restore(data.Bytes())
		same(t, []any{r.Unordered, len(r.Kept), r.KeptOthers}, []any{false, 0, 0})
	})
}
