package ahoy_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/ahoy"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// world is a test node with the Ahoy dialect. It implements replay.Stage itself, because the server creates
// all offers and most transcripts also run with real media.
type world struct {
	*dialecttest.World
	last map[string]map[bool]*bridgetest.Peer // the peer connection last answered, by client and by whether it publishes
}

var _ replay.Stage = (*world)(nil)

func newWorld(t testing.TB) *world { return newWorldOn(t, nil) }

func newWorldOn(t testing.TB, rooms dialecttest.Topology) *world {
	return &world{dialecttest.New(t, dialecttest.Options{Topology: rooms, Check: checkSchema}), map[string]map[bool]*bridgetest.Peer{}}
}

func (w *world) open() *world {
	w.Open(ahoy.New())
	return w
}

// Describe implements replay.Stage. It records which peer connection the client has answered.
func (w *world) Describe(_ context.Context, who string, wish transcript.Wish, offer string) (string, error) {
	p := w.PeerOf(offer)
	if p == nil {
		return "", fmt.Errorf("%s answers an offer that belongs to no peer connection", who)
	}
	if w.last[who] == nil {
		w.last[who] = map[bool]*bridgetest.Peer{}
	}
	w.last[who][len(p.Receives()) > 0] = p
	return wish.Answer(offer)
}

// Answered implements replay.Stage. It always fails, because an Ahoy server sends only offers.
func (w *world) Answered(_ context.Context, who, _ string) error {
	return fmt.Errorf("%s received an SDP answer from the server", who)
}

// Media implements replay.Stage. "publish" simulates an engine event for the client's stream. "sees" and
// "hears" check that the client receives another client's media, and "silent" checks that it does not.
func (w *world) Media(_ context.Context, s transcript.Step) error {
	synctest.Wait()
	if s.Publish != "" {
		return w.publish(s.Who, s.Publish)
	}
	for _, other := range slices.Concat(s.Sees, s.Hears, s.Silent) {
		from := w.last[other][true]
		if from == nil {
			return fmt.Errorf("%s sends nothing", other)
		}
		audio, video := w.receivedKinds(s.Who, from.Receives()[0])
		switch {
		case slices.Contains(s.Sees, other) && !video:
			return fmt.Errorf("%s does not see %s", s.Who, other)
		case slices.Contains(s.Hears, other) && !audio:
			return fmt.Errorf("%s does not hear %s", s.Who, other)
		case slices.Contains(s.Silent, other) && (audio || video):
			return fmt.Errorf("%s still receives media of %s", s.Who, other)
		}
	}
	return nil
}

// receivedKinds reports which tracks of a publication a client receives.
func (w *world) receivedKinds(who string, pub bridge.PublicationID) (audio, video bool) {
	to := w.last[who][false]
	for _, p := range w.Engine.Sending(pub) {
		if to != nil && p.Config.Owner == to.Config.Owner && p.Remote() != "" {
			o := p.Options(pub)
			return !o.NoAudio, !o.NoVideo
		}
	}
	return false, false
}

// publish makes the engine report an event about a client's stream.
func (w *world) publish(who, what string) error {
	p := w.last[who][true]
	if p == nil {
		return fmt.Errorf("%s has answered no offer", who)
	}
	if what != "camera" && what != "screen" {
		return dialecttest.Report(p, what)
	}
	err := dialecttest.Report(p, "connected")
	for _, section := range strings.Split(string(p.Remote()), "m=")[1:] {
		if kind, _, _ := strings.Cut(section, " "); strings.Contains(section, "a=sendonly") {
			err = errors.Join(err, dialecttest.Report(p, kind))
		}
	}
	return err
}

// inBubble runs a test with a node in virtual time. configure changes the dialect's configuration and may be nil.
func inBubble(t *testing.T, configure func(*ahoy.Config), f func(t *testing.T, w *world)) {
	t.Helper()
	inWorld(t, func(w *world) { w.Env.Config = dialecttest.Section(configure) }, f)
}

// inWorld runs a test with a node in virtual time. change modifies the node before it starts.
func inWorld(t *testing.T, change func(w *world), f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		change(w)
		w.open()
		defer func() {
			if err := w.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		}()
		f(t, w)
	})
}

type ctx = context.Context

const second = time.Second

func answerWish() transcript.Wish { return transcript.Wish{Type: "answer"} }
