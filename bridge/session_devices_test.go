package bridge_test

import (
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
)

// publishDevices publishes the guest's camera and screen. It returns the screen, and the devices that the host gets live.
func (r *returnRoom) publishDevices(s *bridge.Session) (screen bridge.PublicationID, live string) {
	_, _ = r.host.Drain(r.Context())
	screen = bridge.NewPublicationID()
	r.do(s, bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live, Video: bridge.Live}})
	r.do(s, bridge.Publish{Publication: bridge.Publication{ID: screen, Source: bridge.Screen, Video: bridge.Live}})
	events, _ := r.host.Drain(r.Context())
	all := eventsOf[bridge.Published](events)
	return screen, fmt.Sprint(all[0].Pub.Audio == bridge.Live, all[0].Pub.Video == bridge.Live, len(all) == 2)
}

func (r *returnRoom) turnOffDevices(s *bridge.Session) {
	screen, _ := r.publishDevices(s)
	r.do(r.host, bridge.Mute{Targets: []bridge.ParticipantID{r.req.ID}, Once: true})
	r.do(r.host, bridge.StopCamera{Target: r.req.ID})
	r.do(r.host, bridge.Unpublish{ID: screen})
}

func (r *returnRoom) expectDevices(s *bridge.Session, on bool) {
	r.Helper()
	if _, live := r.publishDevices(s); live != fmt.Sprint(on, on, on) {
		r.Errorf("microphone, camera and screen are live: %s, want %v", live, on)
	}
}

func TestTurnedOffDevicesStayOff(t *testing.T) {
	for name, test := range map[string]struct {
		inGroup   bool
		meanwhile func(*returnRoom)
	}{
		"a stalled connection":   {false, func(*returnRoom) {}},
		"written, and then lost": {false, func(r *returnRoom) { r.receive() }},
		"a crash":                {false, (*returnRoom).crash},
		"a second outage":        {false, func(r *returnRoom) { r.reconnect(); r.publishDevices(r.guest); r.receive() }},
		"in a group":             {true, func(*returnRoom) {}},
		"the group has closed":   {true, func(r *returnRoom) { r.receive(); r.do(r.host, bridge.CloseBreakouts{}) }},
		"moved to a group":       {false, func(r *returnRoom) { r.openGroup(r.host.At.Self.ID, r.req.ID) }},
	} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			if test.inGroup {
				r.openGroup(r.host.At.Self.ID, r.req.ID)
			}
			r.turnOffDevices(r.guest)
			test.meanwhile(r)
			r.reconnect()
			r.expectDevices(r.guest, false)
			events, _ := r.guest.Drain(r.Context())
			if len(eventsOf[bridge.MuteAsked](events)) != 2 || len(eventsOf[bridge.Unpublished](events)) != 1 {
				r.Errorf("the guest's events lack a decision: %+v", events)
			}
			r.expectDevices(r.guest, true) // by the user
			r.reconnect()
			r.expectDevices(r.guest, true)
		})
	}
}

func TestUserTurnsDevicesOnAfterAReconnection(t *testing.T) {
	for name, returns := range map[string]func(*returnRoom){
		"confirmed":  func(r *returnRoom) { r.guest.ConfirmOff(r.Context(), r.guest.TurnedOff()); r.reconnect() },
		"a reload":   func(r *returnRoom) { r.req.Reconnects = time.Time{}; r.reconnect() },
		"much later": func(r *returnRoom) { r.reconnect(); time.Sleep(2 * time.Minute) }, // virtual time
	} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			r.turnOffDevices(r.guest)
			r.receive()
			returns(r)
			r.expectDevices(r.guest, true)
		})
	}
}

func TestNewTrackAfterAResumption(t *testing.T) {
	for name, rejoins := range map[string]bool{"only resumed": false, "joined again, and then resumed": true} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			r.req.Shows |= bridge.ObeysMute
			r.reconnect()
			r.turnOffDevices(r.guest)
			r.receive()
			if rejoins {
				r.reconnect()
			}
			resumed, err := r.rooms.Resume(r.Context(), r.guest.Detach(r.Context(), time.Minute))
			expectCode(r.T, err, 0)
			resumed.ExpectNewTrack()
			r.expectDevices(resumed, !rejoins)
		})
	}
}

func TestDevicesOfACompanionStayOff(t *testing.T) {
	inReturnRoom(t, "both reconnect", 0, func(r *returnRoom) {
		connectMedia := func() *bridge.Session { return r.join(r.guest.CompanionTicket().Request("test")) }
		r.turnOffDevices(connectMedia())
		r.reconnect()
		media := connectMedia()
		r.expectDevices(media, false)
		media.ConfirmOff(r.Context(), media.TurnedOff())
		r.receive()
		r.expectDevices(connectMedia(), true)
	})
}

func TestOutageDoesNotEndAnEnforcedMute(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{DetectMute: true})
	detect := func(silent, stalled bool) {
		c.upF.Fire(bridge.PeerSilence{Pub: c.cam, Silent: silent, Stalled: stalled})
		c.ann.Unread()
	}
	detect(true, true)
	c.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(c.ann)}, Enforce: true})
	for _, silent := range []bool{false, true, false} {
		detect(silent, true)
		c.expectGates(t, false, true)
	}
	detect(true, false)
	detect(false, false)
	c.expectAudio(t, bridge.Live)
	c.expectGates(t, true, true)
}
