package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

func roomOfAnn(t *testing.T) *attendedRoom {
	r := &attendedRoom{T: t, rooms: newLocal(t, bridge.LocalConfig{})}
	spec := bridge.Spec{ID: "room", Invited: true, Settings: bridge.Settings{Default: bridge.Speaker}}
	spec.Realm, spec.Owner = bridge.Realm(bridge.AccountIssuer("test:former")), bridge.AccountIssuer("test:ann")
	expectCode(t, r.rooms.Create(t.Context(), spec), 0)
	r.joinHost()
	return r
}

func moderatorAccount(name string) bridge.JoinRequest {
	req := userAt(name, "192.0.2.1")
	req.Key, req.Grant = bridge.Secret(name), bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}
	return req
}

func guestAtAddress(key bridge.Secret) bridge.JoinRequest {
	req := alex(key, "")
	req.Grant = bridge.Grant{ID: "address", Kind: bridge.GrantInvitation, Waits: true}
	return req
}

func TestOwnerIsProtected(t *testing.T) {
	for name, want := range map[string]bridge.Code{"ann": bridge.Forbidden, "organizer": bridge.Forbidden, "former": 0} {
		r, req := roomOfAnn(t), moderatorAccount(name)
		req.Grant.Owner = name == "organizer"
		id := r.join(req).At.Self.ID
		for _, c := range []bridge.Command{
			bridge.Permit{Target: id, Remove: bridge.PublishAudio},
			bridge.Amend{Target: id, Remove: bridge.Managing},
			bridge.SetRole{Target: id, Role: bridge.Speaker},
			bridge.SendToWaiting{Target: id},
			bridge.Kick{Target: id, Ban: true},
		} {
			expectCode(t, r.host.Do(t.Context(), c), want)
		}
	}
}

func TestOwnerOutlastsAKickAndTheBanOfHerBrowser(t *testing.T) {
	r := roomOfAnn(t)
	ann := r.join(moderatorAccount("ann"))
	r.do(r.host, bridge.Kick{Target: r.join(guestAtAddress("ann")).At.Self.ID, Ban: true})
	r.do(ann, bridge.Lock{On: true})
	r.do(r.host, bridge.Kick{Target: ann.At.Self.ID})
	ann = r.join(moderatorAccount("ann"))
	r.do(ann, bridge.Lock{})
	r.do(r.join(asService()), bridge.Kick{Target: ann.At.Self.ID, Ban: true})
}

func TestDepartedOwnerCannotBeBanned(t *testing.T) {
	r := roomOfAnn(t)
	ann := r.join(moderatorAccount("ann")).At.Self.ID
	r.do(r.host, bridge.Kick{Target: ann})
	expectCode(t, r.host.Do(t.Context(), bridge.Kick{Target: ann, Ban: true}), bridge.Forbidden)
}

func TestOpenAddress(t *testing.T) {
	r := roomOfAnn(t)
	early := r.join(guestAtAddress("early"))
	expectCode(t, early.Do(t.Context(), bridge.OpenAddress{On: true}), bridge.Forbidden)
	r.do(r.host, bridge.SetWaitingRoom{On: true}, bridge.OpenAddress{On: true})
	expectCode(t, early.Do(t.Context(), bridge.Enter{}), bridge.Forbidden)
	r.do(r.host, bridge.SetWaitingRoom{})
	r.do(early, bridge.Enter{})
	expectCode(t, early.Do(t.Context(), bridge.OpenAddress{}), bridge.Forbidden)

	r.do(r.host, bridge.OpenAddress{On: true, Defines: true})
	equal(t, "waits at an open address", r.join(guestAtAddress("second")).At.Waiting, false)
	r.do(r.host, bridge.OpenAddress{})
	equal(t, "waits by a moderator's choice", r.join(guestAtAddress("third")).At.Waiting, true)
}

func TestRecheckAccess(t *testing.T) {
	r, req := roomOfAnn(t), guestAtAddress("colleague")
	req.User, req.AsGuest = "test:ben", true
	colleague, guest := r.join(req), r.join(guestAtAddress("guest"))
	expectCode(t, r.host.Do(t.Context(), bridge.RecheckAccess{}), bridge.Forbidden)
	expectCode(t, bridge.RunCommands(t.Context(), r.rooms, "room", bridge.AccessService, bridge.RecheckAccess{}), 0)
	for s, want := range map[*bridge.Session]int{colleague: 1, guest: 0} {
		events, _ := s.Drain(t.Context())
		equal(t, "events", len(events), want)
	}
}

func TestSecretNames(t *testing.T) {
	for name, want := range map[bridge.RoomID]bool{
		"kfmq-7xwd-p3ah": true, "team-sync-area": false, "team-sync-2027": false, "demo": false,
		"0b0e7c1a-5a51-4f0e-9d55-3c1f6a2b7e90": true, "q7ezk2mwp4xt6hdy3ncvb5rajs": true, "quarterlyplanningofsupport": false,
	} {
		guests := bridge.Spec{ID: name, Creator: bridge.Creator{Client: true}}
		equal(t, "declared as secret", guests.WithName(bridge.SecretName).Info().IsListedForClients(), false)
		equal(t, "declared as listed", guests.WithName(bridge.ListedName).Info().IsListedForClients(), true)
		equal(t, "an account's room", bridge.Info{ID: name, Realm: "account:1"}.HasSecretName(), true)
		equal(t, string(name), bridge.Info{ID: name, Public: true}.HasSecretName(), want)
		equal(t, "the operator's room", bridge.Info{ID: name}.HasSecretName(), false)
	}
}
