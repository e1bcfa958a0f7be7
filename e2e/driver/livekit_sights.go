package driver

import (
	"context"
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/cluster/livekit/guest"
)

// guestSights maps each kind of sight to the LiveKit client's event.
var guestSights = map[What]guest.Told{
	Came:      {What: guest.Came},
	Left:      {What: guest.Left},
	Said:      {What: guest.Said},
	Whispered: {What: guest.Whispered},
	Captioned: {What: guest.Captioned},
	Muted:     {What: guest.Muted, Text: guest.Microphone.String()},
	Unmuted:   {What: guest.Unmuted, Text: guest.Microphone.String()},
	Talks:     {What: guest.Talks},
	ScreenOn:  {What: guest.Published, Text: guest.Screen.String()},
	ScreenOff: {What: guest.Unpublished, Text: guest.Screen.String()},
	ThrownOut: {What: guest.Gone, Text: livekit.DisconnectReason_PARTICIPANT_REMOVED.String()},
	Gone:      {What: guest.Gone},
}

// guestEvents returns the LiveKit client events that correspond to a sight.
func guestEvents(s Sight) []guest.Told {
	out := guestSights[s.What]
	out.Name = s.Who
	if s.Text != "" {
		out.Text = s.Text
	}
	all := []guest.Told{out}
	if (s.What == ScreenOn || s.What == ScreenOff) && s.Who != "" {
		out.Name += screenSuffix
		all = append(all, out)
	}
	return all
}

// Saw implements Senses.
func (g *Guest) Saw(ctx context.Context, s Sight) error { return g.SawTimes(ctx, s, 1) }

// SawTimes implements Senses.
func (g *Guest) SawTimes(ctx context.Context, s Sight, n int) error {
	c, err := g.joined()
	if err != nil {
		return err
	}
	return c.Wait(ctx, s.String(), func() bool { return guestTimes(c, s) >= n })
}

// Times implements Senses.
func (g *Guest) Times(_ context.Context, s Sight) (int, error) {
	c, err := g.joined()
	if err != nil {
		return 0, err
	}
	return guestTimes(c, s), nil
}

func guestTimes(c *guest.Client, s Sight) (n int) {
	for _, t := range guestEvents(s) {
		n += c.Times(t)
	}
	return n
}

// Shows implements Senses.
func (g *Guest) Shows(w What) bool {
	// Gone is missing: when the server disappears, the SDK tries to reconnect and reports nothing yet.
	return slices.Contains([]What{Came, Left, Said, Whispered, Captioned, Muted, Unmuted, Talks, ScreenOn, ScreenOff, ThrownOut}, w)
}
