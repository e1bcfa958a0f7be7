package bridge_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// other opens a second room with one participant, who has a camera.
func (w *workshop) other(s bridge.Spec) *bridgetest.Member {
	m := w.add(bridge.JoinRequest{Room: "other", Create: &s, Name: "Oz", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
	m.Shares(bridge.Camera)
	return m
}

func TestMove(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		oz := w.other(bridge.Spec{Settings: bridge.Settings{Title: "Other", MaxBitrate: 300_000}})
		oz.Does(bridge.Record{On: true})
		annHearsBob, bobHearsAnn := w.watch(w.ann, w.bobCam), w.watch(w.bob, w.annCam)
		peer := w.Media.Peer(w.ann.Peers()[0].ID())
		expectCode(t, w.ann.Move(ctx(t), bridge.JoinRequest{Room: "other", Name: "Ann"}), 0)
		equal(t, "packets of the old room before Drain", annHearsBob(), false)
		got := w.settle()
		equal(t, "places", place(w.ann)+place(oz)+place(w.bob), "[Oz]1[Ann]1[Mo]0")
		equal(t, "packets to the old room", bobHearsAnn(), false)
		equal(t, "Ann's camera is open", w.Media.Open(w.annCam, bridge.Video), true)
		equal(t, "room that Ann sees", string(w.ann.View.Room.ID)+w.ann.View.Room.Title, "room")
		equal(t, "actual room", w.ann.Room(), "other")
		equal(t, "title", eventsOf[bridge.SessionMoved](got[w.ann])[0].Title, "Other")
		equal(t, "notices of the recording", len(eventsOf[bridge.Recording](got[w.ann])), 1)
		equal(t, "bitrate", peer.MaxBitrate(), 300_000)
		peer.Fire(bridge.PeerNegotiate{Peer: peer.ID()})
		bridgetest.ExpectEvent[bridge.PeerNegotiate](w.ann, nil)
		w.ann.Leaves()
		w.settle()
		equal(t, "after leaving", place(oz), "[]0")
	})
}

func TestRefusedMoveChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		rule bridge.Command
		want bridge.Code
	}{
		"lock":         {bridge.Lock{On: true}, bridge.RoomLocked},
		"maximum":      {bridge.SetMax{Max: 1}, bridge.RoomFull},
		"password":     {bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "a", bridge.Listener: "b"}}, bridge.Unauthenticated},
		"waiting room": {bridge.SetWaitingRoom{On: true}, bridge.Forbidden},
	} {
		t.Run(name, func(t *testing.T) {
			inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
				w.other(bridge.Spec{}).Does(c.rule)
				hears := w.watch(w.ann, w.bobCam)
				expectCode(t, w.ann.Move(ctx(t), bridge.JoinRequest{Room: "other"}), c.want)
				got := w.settle()
				equal(t, "events", len(got[w.ann])+len(got[w.bob]), 0)
				w.mo.Does(bridge.Transfer{Target: id(w.ann), Room: "other"})
				w.ann.Unread()
				equal(t, "notice", bridgetest.ExpectEvent[bridge.MoveFailed](w.mo, nil).Code, c.want)
				equal(t, "Ann hears Bob", hears(), true)
			})
		})
	}
}

func TestMoveThroughWaitingRoom(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		oz := w.other(bridge.Spec{Settings: bridge.Settings{WaitingRoom: true}})
		caller := w.add(bridge.JoinRequest{Kind: bridge.Phone, Shows: bridge.ShowsMoves})
		voice := caller.Shares(bridge.Camera)
		w.watch(caller, w.bobCam)
		expectCode(t, caller.Move(ctx(t), bridge.JoinRequest{Room: "other", Name: "Caller"}), 0)
		w.settle()
		equal(t, "waiting", caller.View.Waiting && !w.Media.Open(voice, bridge.Audio) && caller.PeerCount() == 1, true)
		oz.Does(bridge.Admit{Target: id(caller), OK: true})
		caller.Does(bridge.Enter{})
		w.settle()
		equal(t, "places", place(oz)+place(caller), "[Caller]1[Oz]1")
		equal(t, "audible", w.Media.Open(voice, bridge.Audio), true)
		equal(t, "room", caller.View.Room.ID, "other")
	})
}

func TestMoveDropsForbiddenStreams(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.ResolveSpecs(func(context.Context, bridge.RoomID, *bridge.Spec) (*bridge.Spec, error) {
			return &bridge.Spec{Settings: bridge.Settings{Default: bridge.Listener}}, nil
		})
		expectCode(t, w.ann.Move(ctx(t), bridge.JoinRequest{Room: "stored"}), 0)
		w.settle()
		equal(t, "streams", len(w.ann.View.Publications)+len(w.ann.Published()), 0)
		equal(t, "audible", w.Media.Open(w.annCam, bridge.Audio), false)
	})
}

func TestTransfer(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		oz := w.other(bridge.Spec{Users: true})
		sdk := w.add(bridge.JoinRequest{Name: "SDK", Shows: bridge.ShowsMoves})
		sdk.Shares(bridge.Camera)
		w.open(0, members(sdk), nil)
		order := bridge.Transfer{Target: id(sdk), Room: "other", Role: bridge.Speaker, ID: bridge.NewParticipantID()}
		expectCode(t, w.mo.Try(order), bridge.Forbidden)
		expectCode(t, w.ann.Try(bridge.Transfer{Target: id(w.bob), Room: "other"}), bridge.Forbidden)
		service := w.Service()
		expectCode(t, service.Try(bridge.Transfer{Target: id(w.bob), Room: "other", ID: order.ID}), bridge.NotSupported)
		for _, c := range []struct {
			order bridge.Transfer
			want  bridge.Code
		}{{bridge.Transfer{Target: id(sdk), Room: "other"}, bridge.Unauthenticated}, {order, 0}} {
			done := make(chan error, 1)
			go func() { done <- service.Transfer(ctx(t), c.order) }()
			w.settle()
			expectCode(t, <-done, c.want)
		}
		equal(t, "places", place(sdk)+place(oz), "[Oz]1[SDK]1")
		equal(t, "id", sdk.View.Self.ID, order.ID)
		equal(t, "left in groups", len(w.mo.View.Elsewhere), 0)
	})
}

func TestTransferFailsIfItsTargetLeaves(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.other(bridge.Spec{})
		w.open(0, members(w.ann), nil)
		service, done := w.Service(), make(chan error, 1)
		go func() { done <- service.Transfer(ctx(t), bridge.Transfer{Target: id(w.ann), Room: "other"}) }()
		synctest.Wait()
		w.ann.Leaves()
		expectCode(t, <-done, bridge.NotFound)
	})
}

func TestStalledSessionLosesStreams(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *workshop){
		"the publisher moves": func(t *testing.T, w *workshop) {
			expectCode(t, w.ann.Move(ctx(t), bridge.JoinRequest{Room: "other"}), 0)
		},
		"the audience excludes the subscriber": func(_ *testing.T, w *workshop) {
			w.ann.Does(bridge.Publish{Publication: bridge.Publication{ID: w.annCam, Audio: bridge.Live, Video: bridge.Live, Audience: &bridge.Audience{}}})
		},
		"the subscriber is kicked": func(_ *testing.T, w *workshop) { w.mo.Does(bridge.Kick{Target: id(w.bob)}) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
				w.other(bridge.Spec{})
				bobHearsAnn := w.watch(w.bob, w.annCam)
				change(t, w)
				after(time.Second)
				equal(t, "packets for a session that does not drain", bobHearsAnn(), false)
			})
		})
	}
}
