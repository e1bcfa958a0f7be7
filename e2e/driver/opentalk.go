package driver

import (
	"context"
	"fmt"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/livekit/quiet"
	"dragoman/dialects/k3k/client"
	"dragoman/media/synth"
)

// OpenTalkLiveKit is the habit of OpenTalk's web frontend 2.8, which signals in k3k and has a LiveKit connection for media.
// Like the page, it finds a participant's media only under the participant's k3k ID, publishes only the sources that its
// permission lists, and replaces a lost media connection only when it gets another token. Its devices are then off.
// A second Join is as for OpenTalkLatest.
const OpenTalkLiveKit = "opentalk-2.8"

// OpenTalk returns the k3k dialect with OpenTalkLiveKit as its default client.
func OpenTalk() Dialect {
	d := k3kDialect()
	d.Variant, d.Habits = OpenTalkLiveKit, nil
	d.New = func(o Options) Driver {
		o.Habit = OpenTalkLiveKit
		return newK3k(o)
	}
	return d
}

type openTalk struct {
	*k3k
	media *companion
}

func newOpenTalk(k *k3k) *openTalk {
	quiet.SDK()
	return &openTalk{k3k: k, media: newCompanion(k.o, k.Source())}
}

// Join returns before the media connection is open, as the page shows the meeting without it.
func (t *openTalk) Join(ctx context.Context, room string, as bridge.Role) error {
	t.media.stop()
	if err := t.k3k.Join(ctx, room, as); err != nil {
		return err
	}
	c, err := t.joined()
	if err == nil {
		t.media.start(c)
	}
	return err
}

func (t *openTalk) Leave(ctx context.Context) error {
	defer t.media.stop()
	return t.k3k.Leave(ctx)
}

func (t *openTalk) Close() {
	t.k3k.Close()
	t.media.stop()
}

func (t *openTalk) Publish(ctx context.Context, src bridge.Source) error {
	return t.media.with(ctx, func(ctx context.Context, g *Guest) error { return publishListed(ctx, g, src) })
}

func publishListed(ctx context.Context, g *Guest, src bridge.Source) error {
	listed := g.Client().Room.LocalParticipant.Permissions().GetCanPublishSources()
	for _, s := range sourcesOf(src) {
		if !slices.Contains(listed, s) {
			return fmt.Errorf("cannot publish %s: canPublishSources is %v", s, listed)
		}
	}
	return g.Publish(ctx, src)
}

func (t *openTalk) Unpublish(ctx context.Context, src bridge.Source) error {
	return t.media.with(ctx, func(ctx context.Context, g *Guest) error { return g.Unpublish(ctx, src) })
}

func (t *openTalk) Mute(ctx context.Context, on bool) error {
	return t.media.with(ctx, func(ctx context.Context, g *Guest) error { return g.Mute(ctx, on) })
}

// MuteOther implements Muter.
func (t *openTalk) MuteOther(ctx context.Context, name string, on bool) error {
	if !on {
		return ErrUnable
	}
	return t.withID(ctx, name, func(c *client.Client, id string) error {
		return c.Act(ctx, "livekit", "force_mute", map[string]any{"participants": []string{id}})
	})
}

// withTile calls f when both connections know a participant under the same ID.
func (t *openTalk) withTile(ctx context.Context, name string, f func(context.Context, *Guest) error) error {
	return t.media.with(ctx, func(ctx context.Context, g *Guest) error {
		c, err := t.joined()
		if err != nil {
			return err
		}
		_, identity, err := g.waitForParticipant(ctx, name)
		if err != nil {
			return err
		}
		if _, err := k3kFind(ctx, c, "the k3k ID "+identity, func(p k3kPerson) bool { return p.ID == identity }); err != nil {
			return err
		}
		return f(ctx, g)
	})
}

// Choose implements Chooser.
func (t *openTalk) Choose(ctx context.Context, name string, layer int) error {
	return t.withTile(ctx, name, func(ctx context.Context, g *Guest) error { return g.Choose(ctx, name, layer) })
}

func (t *openTalk) Hears(ctx context.Context, name string) error {
	return t.withTile(ctx, name, func(ctx context.Context, g *Guest) error { return g.Hears(ctx, name) })
}

func (t *openTalk) Deaf(ctx context.Context, name string) error {
	return t.withTile(ctx, name, func(ctx context.Context, g *Guest) error { return g.Deaf(ctx, name) })
}

func (t *openTalk) Sees(ctx context.Context, name string, src bridge.Source) (f synth.Frame, err error) {
	err = t.withTile(ctx, name, func(ctx context.Context, g *Guest) error {
		f, err = g.Sees(ctx, name, src)
		return err
	})
	return f, err
}

func (t *openTalk) Received(ctx context.Context, name string) (audio, video synth.Stats, err error) {
	err = t.withTile(ctx, name, func(ctx context.Context, g *Guest) error {
		audio, video, err = g.Received(ctx, name)
		return err
	})
	return audio, video, err
}

// isAboutMedia reports whether the page learns of an event from its LiveKit connection.
func isAboutMedia(s Sight) bool {
	return slices.Contains([]What{Muted, Unmuted, Talks, ScreenOn, ScreenOff}, s.What)
}

func (t *openTalk) Saw(ctx context.Context, s Sight) error { return t.SawTimes(ctx, s, 1) }

func (t *openTalk) SawTimes(ctx context.Context, s Sight, n int) error {
	if !isAboutMedia(s) {
		return t.k3k.SawTimes(ctx, s, n)
	}
	return t.media.with(ctx, func(ctx context.Context, g *Guest) error { return g.SawTimes(ctx, s, n) })
}

func (t *openTalk) Times(ctx context.Context, s Sight) (n int, err error) {
	if !isAboutMedia(s) {
		return t.k3k.Times(ctx, s)
	}
	err = t.media.with(ctx, func(ctx context.Context, g *Guest) error {
		n, err = g.Times(ctx, s)
		return err
	})
	return n, err
}

func (t *openTalk) Shows(w What) bool { return w != Renegotiate && t.k3k.Shows(w) }
