package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/media/synth"
)

// livekitDialect describes LiveKit. Its clients join with a signed token, which bypasses the room's secrets. They
// kick and mute through the server API, as LiveKit applications do. There is no lock.
func livekitDialect() Dialect {
	const unauthorized, forbidden = "401", "403"
	return Dialect{
		Name: "livekit", New: newLivekit, PrivateChat: true, CanKick: true, NoLock: true, JoinsByToken: true,
		Refusals: map[bridge.Code]string{
			bridge.WrongSecret: unauthorized, bridge.Unauthenticated: unauthorized, bridge.NotFound: "404",
			bridge.RoomLocked: forbidden, bridge.RoomFull: forbidden, bridge.Banned: forbidden,
		},
	}
}

// Guest is a driver for LiveKit's Go SDK. It implements Driver, Muter and Chooser.
type Guest struct {
	door  guest.Door
	name  string
	o     guest.JoinOptions
	relay *relay // nil if the client dials directly

	mu     sync.Mutex
	client *guest.Client // nil until joined
}

func newLivekit(o Options) Driver {
	quiet.SDK()
	addr, err := o.Addr, error(nil)
	g := NewGuest(guest.Door{}, o.Name, guest.JoinOptions{Media: o.Media, Sound: o.Media.Voice})
	if o.Dial != nil {
		if g.relay, err = newRelay(o.Dial, o.Addr); err == nil {
			addr = g.relay.addr()
		}
	}
	g.door = guest.Door{URL: "ws://" + addr + o.Path, Key: cmp.Or(o.APIKey, "devkey"), Secret: cmp.Or(o.APISecret, "secret")}
	return g
}

// NewGuest creates a client for any server that implements LiveKit's protocol. The name is also its identity.
func NewGuest(d guest.Door, name string, o guest.JoinOptions) *Guest {
	o.Name = name
	return &Guest{door: d, name: name, o: o}
}

// Client returns the connection, or nil before Join.
func (g *Guest) Client() *guest.Client {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.client
}

func (g *Guest) joined() (*guest.Client, error) {
	if c := g.Client(); c != nil {
		return c, nil
	}
	return nil, ErrClosed
}

// api returns a RoomService client, which signs a token for each call.
func (g *Guest) api() *lksdk.RoomServiceClient {
	return lksdk.NewRoomServiceClient("http"+g.door.URL[len("ws"):], g.door.Key, g.door.Secret)
}

// Join implements Driver.
func (g *Guest) Join(ctx context.Context, room string, as bridge.Role) error {
	o := g.o
	if as != bridge.NoRole {
		o.Grant = func(v *auth.VideoGrant) {
			v.RoomAdmin = as == bridge.Moderator
			v.SetCanPublish(as != bridge.Listener)
		}
	}
	c, err := g.door.Dial(ctx, room, g.name, o)
	if err != nil {
		return errors.Join(g.refused(ctx, room, o), err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.client = c
	return nil
}

// refused requests the reason for a failed join from /rtc/validate, as real clients do. It returns nil if the
// server reports none.
func (g *Guest) refused(ctx context.Context, room string, o guest.JoinOptions) error {
	token, err := g.door.Token(room, g.name, o)
	if err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http"+g.door.URL[len("ws"):]+"/rtc/validate", nil)
	if err != nil {
		return err
	}
	q.Header.Set("Authorization", "Bearer "+token)
	r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode == http.StatusOK {
		return nil
	}
	return &Refused{Code: strconv.Itoa(r.StatusCode)}
}

// sourcesOf returns the LiveKit track sources that make up a bridge source.
func sourcesOf(src bridge.Source) []livekit.TrackSource {
	if src == bridge.Screen {
		return []livekit.TrackSource{guest.Screen}
	}
	return []livekit.TrackSource{guest.Microphone, guest.Camera}
}

// Publish implements Driver. It publishes camera and microphone concurrently, as real clients do.
func (g *Guest) Publish(_ context.Context, src bridge.Source) error {
	c, err := g.joined()
	if err != nil {
		return err
	}
	all := sourcesOf(src)
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, s := range all {
		wg.Go(func() { errs[i] = c.Publish(s) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Unpublish implements Driver.
func (g *Guest) Unpublish(_ context.Context, src bridge.Source) error {
	c, err := g.joined()
	if err != nil {
		return err
	}
	for _, s := range sourcesOf(src) {
		if err := c.Unpublish(s); err != nil {
			return err
		}
	}
	return nil
}

// Mute implements Driver.
func (g *Guest) Mute(_ context.Context, on bool) error {
	c, err := g.joined()
	if err != nil {
		return err
	}
	return c.Mute(guest.Microphone, on)
}

// MuteOther implements Muter. LiveKit cannot unmute other participants.
func (g *Guest) MuteOther(ctx context.Context, name string, on bool) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	if !on {
		return ErrUnable
	}
	track := c.Track(id, guest.Microphone)
	if track == nil {
		return fmt.Errorf("%s has no microphone", name)
	}
	_, err = g.api().MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: c.Room.Name(), Identity: id, TrackSid: track.Sid, Muted: true})
	return err
}

// Choose implements Chooser.
func (g *Guest) Choose(ctx context.Context, name string, layer int) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	if layer < 0 {
		return c.Subscribe(id, guest.Camera, false)
	}
	return c.SetQuality(id, guest.Camera, livekit.VideoQuality(layer))
}

// Say implements Driver.
func (g *Guest) Say(ctx context.Context, to, text string) error {
	c, err := g.joined()
	switch {
	case err != nil:
		return err
	case to == "":
		c.Say(text)
		return nil
	}
	id, err := c.WaitNamed(ctx, to)
	if err == nil {
		c.Say(text, id)
	}
	return err
}

// Kick implements Driver.
func (g *Guest) Kick(ctx context.Context, name string) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	_, err = g.api().RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: c.Room.Name(), Identity: id})
	return err
}

// Lock implements Driver.
func (g *Guest) Lock(context.Context, bool) error {
	_, err := g.joined()
	return errors.Join(err, ErrUnable)
}

// Leave implements Driver.
func (g *Guest) Leave(context.Context) error {
	c, err := g.joined()
	if err == nil {
		c.Leave()
	}
	return err
}

// Close implements Driver.
func (g *Guest) Close() {
	_ = g.Leave(context.Background()) // fails only if it never joined
	if g.relay != nil {
		g.relay.close()
	}
}

// Source implements Senses.
func (g *Guest) Source() uint32 {
	c, err := g.joined()
	if err != nil {
		return 0
	}
	return c.Source()
}

// waitForParticipant waits until a participant with the name is present, and returns its identity.
func (g *Guest) waitForParticipant(ctx context.Context, name string) (*guest.Client, string, error) {
	c, err := g.joined()
	if err != nil {
		return nil, "", err
	}
	id, err := c.WaitNamed(ctx, name)
	return c, id, err
}

// Hears implements Senses.
func (g *Guest) Hears(ctx context.Context, name string) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	return c.WaitSound(ctx, id, guest.Microphone)
}

// Deaf implements Senses.
func (g *Guest) Deaf(ctx context.Context, name string) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	if err := c.Wait(ctx, "the microphone of "+name, func() bool { return c.Track(id, guest.Microphone) != nil }); err != nil {
		return err
	}
	return c.WaitQuiet(ctx, id, guest.Microphone, silenceTime)
}

// Sees implements Senses.
func (g *Guest) Sees(ctx context.Context, name string, src bridge.Source) (synth.Frame, error) {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return synth.Frame{}, err
	}
	track := guest.Camera
	if src == bridge.Screen {
		track = guest.Screen
		if id, err = waitForSharer(ctx, c, name); err != nil {
			return synth.Frame{}, err
		}
	}
	err = c.WaitVideo(ctx, id, track, frames)
	return c.Received(id, track).Last, err
}

// waitForSharer waits until the named participant, or its second member, shares a screen.
func waitForSharer(ctx context.Context, c *guest.Client, name string) (id string, err error) {
	err = c.Wait(ctx, "the screen of "+name, func() bool {
		for _, one := range append(c.Named(name), c.Named(name+screenSuffix)...) {
			if c.Track(one, guest.Screen) != nil {
				id = one
			}
		}
		return id != ""
	})
	return id, err
}

// Received implements Senses.
func (g *Guest) Received(ctx context.Context, name string) (audio, video synth.Stats, err error) {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return audio, video, err
	}
	return c.Received(id, guest.Microphone).Stats, c.Received(id, guest.Camera).Stats, nil
}

// Tracks implements TrackLister. The guest must have joined.
func (g *Guest) Tracks() (all []synth.Stats) {
	c := g.Client()
	for _, id := range c.People() {
		all = append(all, c.Received(id, guest.Microphone).Stats, c.Received(id, guest.Camera).Stats, c.Received(id, guest.Screen).Stats)
	}
	return all
}
