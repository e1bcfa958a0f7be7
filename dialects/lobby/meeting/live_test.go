package meeting

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// studio is a recorder that announces one stream in the room r, and issues its links.
type studio struct {
	recording.Service
	recording.Links
	recording.Streamer
	world       world
	refusal     error
	stream      recording.Recording
	session     *bridge.Session // nil unless the stream runs
	revocations int
}

// inStudio runs a test in development mode, in which every moderator may go live.
func inStudio(t *testing.T, test func(*testing.T, world, *studio)) {
	inWorld(t, func(t *testing.T, w world) {
		s := &studio{Service: w.Env.Recorder, world: w}
		w.server.Env.Recorder, w.server.Env.RecordingLinks, w.server.Env.Dev, w.query = s, s, true, "?live"
		test(t, w, s)
	})
}

func (s *studio) CanStream(recording.OutputKind) error { return s.refusal }

func (s *studio) GetWatchLink(context.Context, bridge.RoomID) (recording.WatchLink, error) {
	return recording.WatchLink{Path: bridge.Secret("/watch/#" + strconv.Itoa(s.revocations))}, nil
}

func (s *studio) RevokeWatchLink(context.Context, bridge.RoomID) error {
	s.revocations++
	return nil
}

func (s *studio) List(ctx context.Context, f recording.Filter) ([]recording.Recording, int, error) {
	if f.Streams && s.session != nil {
		return []recording.Recording{s.stream}, 1, nil
	}
	return s.Service.List(ctx, f)
}

func (s *studio) JoinStream(ctx context.Context, req recording.Request) (_ recording.Recording, err error) {
	s.stream = recording.Recording{Request: req, ID: bridge.NewUUID()}
	var outputs []bridge.StreamOutput
	for _, o := range req.Outputs {
		outputs = append(outputs, bridge.StreamOutput{ID: o.ID, State: bridge.OutputActive})
	}
	s.session, err = s.world.Rooms.Join(ctx, bridge.JoinRequest{
		Room: req.Room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator},
		Attrs: map[string]string{bridge.AttrStream: bridge.StreamOnly, bridge.AttrOutputs: bridge.FormatOutputs(outputs)},
	})
	if err != nil {
		return s.stream, err
	}
	return s.stream, s.session.Do(ctx, bridge.Record{On: true})
}

func (s *studio) ChangeStream(ctx context.Context, _ bridge.UUID, c recording.Change) (_ recording.Recording, err error) {
	if s.stream.Layout = c.Layout; slices.Contains(c.Remove, recording.WatchOutputID) {
		err, s.session = s.session.Leave(ctx, bridge.ByWish), nil
	}
	return s.stream, err
}

// expectLive checks the room's latest state, except for the stream's ID.
func (p *page) expectLive(want liveDoc, recorded bool) {
	p.T.Helper()
	if room := (roomDoc{}); p.take("room", &room) {
		p.Room = room
	}
	got := p.Room.Live
	if got.ID = ""; got != want || p.Room.Recording != recorded {
		p.T.Errorf("live is %+v and recording is %t, want %+v and %t", got, p.Room.Recording, want, recorded)
	}
}

var liveRequests = []string{"liveLink", "revokeLive", "goLive", "liveLayout", "stopWatchPage"}

func TestGoingLiveNeedsProvenModerator(t *testing.T) {
	inStudio(t, func(t *testing.T, w world, s *studio) {
		host, guest := w.join(), w.join()
		w.server.Env.Dev = false
		unproven := w.join(fields{"room": "other"})
		w.server.Env.Dev, s.refusal = true, bridge.Errorf(bridge.NotSupported, "streaming is off")
		disabled := w.join(fields{"room": "third"})
		for _, kind := range liveRequests {
			guest.expect("forbidden", kind, nil)
			unproven.expect("forbidden", kind, nil)
			disabled.expect("not supported", kind, nil)
		}
		guest.expect("forbidden", "stopLive", nil)
		if !host.Self.Can["live"] || guest.Self.Can["live"] || unproven.Self.Can["live"] || disabled.Self.Can["live"] || s.revocations > 0 {
			t.Error("Go live is offered to the wrong participants")
		}
	})
}

func TestGoLive(t *testing.T) {
	inStudio(t, func(_ *testing.T, w world, _ *studio) {
		host, guest := w.join(), w.join()
		host.expect("", "liveLink", nil)
		host.receives("reply", `"path":"/watch/#0"`)
		host.expect("not found", "liveLayout", fields{"layout": "grid"})
		host.expect("", "goLive", fields{"layout": "speaker"})
		included := liveDoc{Included: true, Watch: true}
		guest.expectLive(included, false)
		w.join().expectLive(included, false)

		host.expect("", "promote", guest.asTarget())
		guest.receives("self", `"live":true`)
		guest.expect("", "revokeLive", nil)
		guest.expect("", "liveLayout", fields{"layout": "grid"})
		host.expect("", "liveLink", nil)
		host.receives("reply", `"path":"/watch/#1","issued":"0001-01-01T00:00:00Z","lasting":false,"layout":"grid"`)

		host.expect("", "record", fields{"on": true})
		guest.expectLive(included, true)
		host.expect("", "record", nil)
		guest.expectLive(included, false)

		guest.expect("", "consent", nil)
		guest.expectLive(liveDoc{Watch: true}, false)
		guest.expect("", "consent", fields{"on": true})
		guest.expectLive(liveDoc{Included: true, Agreed: true, Watch: true}, false)
		guest.expect("", "stopWatchPage", nil)
		host.expectLive(liveDoc{}, false)
	})
}

func TestStreamFromElsewhere(t *testing.T) {
	inStudio(t, func(t *testing.T, w world, s *studio) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Settings: bridge.Settings{Default: bridge.Moderator, Consent: bridge.ConsentAsk}}))
		host := w.join()
		w.query = ""
		previous := w.join() // a page of 0.11.0
		_, err := s.JoinStream(t.Context(), recording.Request{Room: "r", Outputs: []recording.Output{{ID: "platform"}}})
		must(t, err)
		host.expectLive(liveDoc{Asks: true, Others: true}, false)
		previous.expectLive(liveDoc{}, true)
		previous.receives("notice", "public")
		host.expect("", "consent", fields{"on": true})
		host.expectLive(liveDoc{Included: true, Agreed: true, Others: true}, false)
		host.expect("", "stopLive", nil)
		host.expectLive(liveDoc{}, false)
	})
}

func TestBreakoutRoomCannotGoLive(t *testing.T) {
	inStudio(t, func(_ *testing.T, w world, _ *studio) {
		host, guest := w.join(), w.join()
		host.expect("", "goLive", nil)
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID}}}})
		guest.expectLive(liveDoc{}, false)
		host.expect("", "visit", fields{"group": guest.Room.Group})
		host.expect("bad request", "goLive", nil)
		host.expect("", "closeBreakouts", nil)
		guest.expectLive(liveDoc{Included: true, Watch: true}, false)
	})
}
