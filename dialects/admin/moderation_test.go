package admin

import (
	"bufio"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestStreamShowsAForcedMuteAndABan(t *testing.T) {
	onSite(t, func(s *largeSite) {
		s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: "a"}))
		ann, ben := s.join("a", "Ann"), s.join("a", "Ben")
		run := func(c bridge.Command) *reader {
			s.read(0)
			s.must(bridge.RunCommands(s.ctx, s.rooms, "a", "test", c))
			return &reader{s.t, bufio.NewScanner(strings.NewReader(s.read(0)))}
		}
		mute := bridge.Mute{Targets: []bridge.ParticipantID{ann.At.Self.ID}, Track: bridge.Audio, Force: true}
		if p := run(mute).until("participant").Participant; !slices.Equal(p.ForceMuted, []string{"audio"}) {
			s.t.Errorf("the muted participant is %+v", p)
		}
		if events, _ := ben.Drain(s.ctx); len(events) > 0 {
			s.t.Errorf("another client got %+v", events)
		}
		mute.Force, mute.Off = false, true
		if p := run(mute).until("participant").Participant; p.ForceMuted != nil {
			s.t.Errorf("the unmuted participant is %+v", p)
		}
		if e := run(bridge.Kick{Target: ann.At.Self.ID}).until("left"); e.Banned {
			s.t.Errorf("a kick gave %+v", e)
		}
		if e := run(bridge.Kick{Target: ben.At.Self.ID, Ban: true}).until("left"); !e.Banned || e.Reason != "kicked" {
			s.t.Errorf("a ban gave %+v", e)
		}
	})
}
