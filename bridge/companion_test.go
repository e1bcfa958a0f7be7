package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func (c *scene) joinCompanion(t bridge.CompanionTicket) *bridgetest.Member {
	return c.Join(t.Request("media"))
}

func TestCompanionPublishesAsItsParent(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{Max: 4}})
	c.mo.Does(bridge.Lock{On: true}, bridge.SetWaitingRoom{On: true})
	c.drainAll()
	media := c.joinCompanion(c.bob.CompanionTicket())
	equal(t, "self", media.At.Self.ID, id(c.bob))
	equal(t, "others", len(media.At.Participants), 3)
	equal(t, "events of the join", len(c.mo.Unread()), 0)

	cam := media.Shares(bridge.Camera)
	equal(t, "owner", bridgetest.ExpectEvent[bridge.Published](c.mo, nil).Pub.Owner, id(c.bob))
	media.Does(bridge.ReportTalking{On: true})
	equal(t, "speaker", bridgetest.ExpectEvent[bridge.Talking](c.mo, nil).ID, id(c.bob))
	c.ann.Does(bridge.Want{ID: cam, Layer: "h"})
	bridgetest.ExpectEvent[bridge.Wanted](media, nil)
	c.bob.Unread()
	equal(t, "streams of the sessions", [2]int{len(c.bob.Published()), len(media.Published())}, [2]int{0, 1})

	c.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(c.bob)}, Force: true})
	expectCode(t, media.Try(bridge.SetTrack{ID: cam}), bridge.Forbidden)
	c.mo.Does(bridge.Permit{Target: id(c.bob), Remove: bridge.Subscribing | bridge.PublishScreen})
	expectCode(t, media.Try(bridge.Subscribe{ID: c.cam}), bridge.Forbidden)
	expectCode(t, media.Try(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Screen}}), bridge.Forbidden)
	c.mo.Does(bridge.Permit{Target: id(c.bob), Add: bridge.Subscribing})
	media.Does(bridge.Subscribe{ID: c.cam})

	c.joinCompanion(c.bob.CompanionTicket())
	bridgetest.ExpectEvent[bridge.Ended](media, nil)
	equal(t, "ended stream", bridgetest.ExpectEvent[bridge.Unpublished](c.mo, nil).Pub.ID, cam)
	expectCode(t, c.bob.Lost(), 0)
}

func TestCompanionHasOnlyMedia(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	media, viewer := c.joinCompanion(c.mo.CompanionTicket()), c.joinCompanion(c.mo.ViewerTicket())
	for _, command := range []bridge.Command{
		bridge.Say{ID: bridge.NewMessageID(), Text: "hi"},
		bridge.Kick{Target: id(c.ann)},
		bridge.Unpublish{ID: c.cam},
		bridge.Rename{Name: "Eve"},
		bridge.SetConsent{},
		bridge.Vote{},
	} {
		expectCode(t, media.Try(command), bridge.Forbidden)
	}
	c.ann.Says("hello")
	equal(t, "events of the chat", len(media.Unread()), 0)

	cam := media.Shares(bridge.Camera)
	viewer.Does(bridge.Subscribe{ID: c.cam})
	for _, command := range []bridge.Command{
		bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID()}}, bridge.SetTrack{ID: cam}, bridge.Unpublish{ID: cam},
	} {
		expectCode(t, viewer.Try(command), bridge.Forbidden)
	}
	equal(t, "events of the viewer", len(viewer.Unread()), 0)
}

func TestViewersAreLimited(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	var last bridge.CompanionTicket
	for range 16 {
		last = c.bob.ViewerTicket()
		c.joinCompanion(last)
	}
	_, err := c.Local.Join(ctx(t), c.bob.ViewerTicket().Request("media"))
	expectCode(t, err, bridge.TooMany)
	expectCode(t, bridge.ProbeJoin(ctx(t), c.Local, c.bob.ViewerTicket().Request("media")), bridge.TooMany)
	expectCode(t, bridge.ProbeJoin(ctx(t), c.Local, last.Request("media")), 0)
	expectCode(t, bridge.ProbeJoin(ctx(t), c.Local, c.bob.CompanionTicket().Request("media")), 0)
	c.joinCompanion(last)
	c.joinCompanion(c.bob.CompanionTicket())
}

func TestCompanionEndsWithTheMembership(t *testing.T) {
	for name, end := range map[string]func(*scene){
		"leave": func(c *scene) { c.bob.Leaves() },
		"ban":   func(c *scene) { c.mo.Does(bridge.Kick{Target: id(c.bob), Ban: true}) },
		"end":   func(c *scene) { c.mo.Does(bridge.CloseRoom{Reason: bridge.ByEnd}) },
		"wait":  func(c *scene) { c.mo.Does(bridge.SendToWaiting{Target: id(c.bob)}) },
		"replacement": func(c *scene) {
			c.joinCompanion(c.Join(bridge.JoinRequest{ID: id(c.bob), User: "bob"}).CompanionTicket())
		},
		"kick and return": func(c *scene) {
			c.mo.Does(bridge.Kick{Target: id(c.bob)})
			c.Join(bridge.JoinRequest{ID: id(c.bob)})
		},
		"wait and return": func(c *scene) {
			c.mo.Does(bridge.SendToWaiting{Target: id(c.bob)}, bridge.Admit{Target: id(c.bob), OK: true})
			c.bob.Does(bridge.Enter{})
			c.bob.Unread()
			c.joinCompanion(c.bob.CompanionTicket())
		},
		"revocation": func(c *scene) {
			for _, s := range c.Sessions() {
				if s.Self == id(c.bob) {
					bridge.EndRevoked(ctx(t), []bridge.LocalSession{s})
				}
			}
		},
		"move": func(c *scene) {
			expectCode(t, c.bob.Move(ctx(t), bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}}), 0)
			equal(t, "room", c.joinCompanion(c.bob.CompanionTicket()).Room(), "other")
		},
		"breakout": func(c *scene) {
			c.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "A"}}}})
			groups := bridgetest.ExpectEvent[bridge.RoomChanged](c.mo, nil).Room.Breakouts.Groups
			c.mo.Does(bridge.AssignGroup{Target: id(c.bob), Group: groups[0].ID})
			bridgetest.ExpectEvent[bridge.SessionMoved](c.bob, nil)
			equal(t, "room", c.joinCompanion(c.bob.CompanionTicket()).Room(), groups[0].Room)
			c.mo.Does(bridge.CloseBreakouts{})
			bridgetest.ExpectEvent[bridge.SessionMoved](c.bob, nil)
			c.joinCompanion(c.bob.CompanionTicket())
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newScene(t, bridge.Spec{Keep: true})
			c.bob = c.Join(bridge.JoinRequest{User: "bob"})
			observer := c.Service()
			tickets := []bridge.CompanionTicket{c.bob.CompanionTicket(), c.bob.ViewerTicket()}
			all := []*bridgetest.Member{c.joinCompanion(tickets[0]), c.joinCompanion(tickets[1])}
			cam := all[0].Shares(bridge.Camera)
			end(c)
			bridgetest.ExpectEvent(observer, func(e bridge.Unpublished) bool { return e.Pub.ID == cam && !e.Moved })
			for i, ticket := range tickets {
				expectCode(t, all[i].Lost(), bridge.Closed)
				_, err := c.Local.Join(ctx(t), ticket.Request("media"))
				expectCode(t, err, bridge.Forbidden)
			}
		})
	}
}

// The parent's call has the traffic, the quality and the audio faults of the companion, which has no call of its own.
func TestCompanionIsMeasuredForItsParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine, reports := &bridgetest.Media{}, make(chan bridge.CallReport, 100)
		rooms := bridge.NewLocal(bridge.LocalConfig{Media: engine, ReportCall: func(r bridge.CallReport) { reports <- r }})
		defer rooms.Close(t.Context())
		ann, err := rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}, Dialect: "signalling"})
		expectCode(t, err, 0)
		media, err := rooms.Join(t.Context(), ann.CompanionTicket().Request("media"))
		expectCode(t, err, 0)
		_, err = media.Connect(t.Context(), bridge.PeerOptions{})
		expectCode(t, err, 0)
		peer := engine.Of(ann.At.Self.ID)[0]
		equal(t, "kind of the peer", peer.Config.Kind, bridge.Person)
		peer.SetTraffic(bridge.Traffic{Up: bridge.PacketCounts{Packets: 100}, Path: bridge.PathUDP})
		measure := func() (events []bridge.Event) {
			time.Sleep(bridge.MeasureInterval) // virtual time
			synctest.Wait()
			media.Drain(t.Context())
			for range 2 {
				more, _ := ann.Drain(t.Context())
				events = append(events, more...)
			}
			return events
		}
		equal[bridge.Event](t, "quality", measure()[0], bridge.Quality{ID: ann.At.Self.ID, Score: 5})
		first := <-reports
		<-reports
		for _, faults := range []bridge.AudioFaults{bridge.NotHeard, 0} {
			peer.Fire(bridge.PeerAudio{Peer: peer.ID(), Faults: faults})
			media.Drain(t.Context())
			equal[bridge.Event](t, "fault", measure()[0], bridge.PeerAudio{Faults: faults})
			equal(t, "reports", len(reports), 1)
			r := <-reports
			equal(t, "call", r.Call, first.Call)
			equal(t, "packets", r.Up.Packets, 100)
		}
		equal(t, "participants", rooms.CountParticipants(), 1)
		equal(t, "gauge", rooms.Stats().Participants, 1)
	})
}
