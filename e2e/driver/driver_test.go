package driver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

func TestDialects(t *testing.T) {
	all := Dialects()
	if !slices.IsSortedFunc(all, func(a, b Dialect) int { return strings.Compare(a.Name, b.Name) }) || len(all) < 2 {
		t.Errorf("got %v", all)
	}
	for _, d := range Clients() {
		got, ok := Lookup(d.Name)
		if !ok || got.Name != d.Name {
			t.Errorf("%s is not found", d.Name)
		}
		for _, code := range []bridge.Code{bridge.WrongSecret, bridge.Unauthenticated, bridge.RoomLocked, bridge.RoomFull} {
			if d.Refusals[code] == "" {
				t.Errorf("%s has no refusal code for %s", d.Name, code)
			}
		}
	}
	if _, ok := Lookup("none"); ok {
		t.Error("Lookup found a dialect that does not exist")
	}
}

func TestNotJoined(t *testing.T) {
	for _, d := range Clients() {
		p := d.New(Options{Name: "Anna", Addr: "127.0.0.1:1"})
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		for what, err := range map[string]error{
			"say": p.Say(ctx, "", "x"), "lock": p.Lock(ctx, true), "leave": p.Leave(ctx),
			"share": p.Publish(ctx, bridge.Screen), "hear": p.Hears(ctx, "Ben"), "saw": p.Saw(ctx, Sight{What: Came}),
		} {
			if !errors.Is(err, ErrClosed) {
				t.Errorf("%s: %s before joining: %v", d.Name, what, err)
			}
		}
		if err := p.Join(ctx, "r", bridge.NoRole); err == nil {
			t.Errorf("%s: Join succeeded without a server", d.Name)
		}
		cancel()
		p.Close()
	}
}

// A missing feed does not count as silent.
func TestDeafNeedsTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := newFeeds().deaf(ctx, "Ben"); err == nil {
			t.Error("a participant without a peer connection counts as silent")
		}
	})
}

// fakeHistory reveals one more entry each second.
type fakeHistory struct {
	begin   time.Time
	entries [][]Sight
}

func (s fakeHistory) sights(context.Context) ([][]Sight, error) {
	return s.entries[:min(len(s.entries), int(time.Since(s.begin)/time.Second))], nil
}

func (s fakeHistory) more(ctx context.Context, n int) error {
	if n >= len(s.entries) {
		<-ctx.Done()
		return ctx.Err()
	}
	select {
	case <-time.After(time.Until(s.begin.Add(time.Duration(n+1) * time.Second))):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestSaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakeHistory{begin: time.Now(), entries: [][]Sight{
			{{What: Came, Who: "Ben"}}, nil, {{What: Said, Who: "Ben", Text: "hi"}, {What: Left, Who: "Ben"}}, {{What: Left, Who: "Carla"}},
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := saw(ctx, s, Sight{What: Said, Text: "hi"}, 1); err != nil || time.Since(s.begin) != 3*time.Second {
			t.Errorf("after %s: %v", time.Since(s.begin), err)
		}
		if n, err := times(ctx, s, Sight{What: Left}); n != 1 || err != nil {
			t.Errorf("%d, %v", n, err)
		}
		err := saw(ctx, s, Sight{What: Muted, Who: "Ben"}, 1)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "Ben muted") || !strings.Contains(err.Error(), "Carla left") {
			t.Errorf("got %v", err)
		}
		if n, _ := times(ctx, s, Sight{What: Left}); n != 2 {
			t.Errorf("%d left", n)
		}
	})
}

// Waiting for a participant's media covers a peer connection that is created later, and its replacement.
func TestFeedsFollowReplacedPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFeeds()
		at := feed{who: "Ben"}
		first, second := new(synth.Peer), new(synth.Peer)
		var tried []*synth.Peer
		done := make(chan error)
		go func() {
			done <- s.wait(t.Context(), at, func(ctx context.Context, p *synth.Peer) error {
				tried = append(tried, p)
				if p == first {
					<-ctx.Done()
					return ctx.Err()
				}
				return nil
			})
		}()
		synctest.Wait()
		s.put(feed{who: "Carla"}, second)
		s.put(at, first)
		synctest.Wait()
		s.remove(at, second) // not registered for this feed
		s.put(at, second)
		if err := <-done; err != nil || !slices.Equal(tried, []*synth.Peer{first, second}) {
			t.Errorf("%v, %d tried", err, len(tried))
		}
		s.remove(at, second)
		if p, _, _ := s.at(at); p.Peer != first {
			t.Error("the remaining peer connection did not become the current one")
		}
		s.remove(at, first)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.wait(ctx, at, nil); err == nil || !strings.Contains(err.Error(), "no peer connection carries the media of Ben") {
			t.Errorf("got %v", err)
		}
	})
}

// fake is a driver that receives video and audio from fixed sets of participants.
type fake struct {
	Driver
	source uint32
	sees   map[string]uint32
	hears  map[string]bool
}

func (f fake) Source() uint32 { return f.source }

func (f fake) Sees(_ context.Context, name string, _ bridge.Source) (synth.Frame, error) {
	if n, ok := f.sees[name]; ok {
		return synth.Frame{Source: n}, nil
	}
	return synth.Frame{}, errors.New("no video")
}

func (f fake) Hears(_ context.Context, name string) error {
	if f.hears[name] {
		return nil
	}
	return errors.New("no audio")
}

func TestMatrix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // so that times are 0
		people := []Member{
			{fake{source: 1, sees: map[string]uint32{"Ben": 2, "Carla": 3}, hears: map[string]bool{"Ben": true, "Carla": true}}, "Anna", "x"},
			{fake{source: 2, sees: map[string]uint32{"Anna": 3, "Carla": 3}, hears: map[string]bool{"Anna": true}}, "Ben", "y"},
			{fake{source: 3}, "Carla", "x"},
		}
		m := Look(t.Context(), people, people)
		want := `receiver  Anna Ben Carla
Anna (x)  .    AV  AV
Ben (y)   A!   .   !V
Carla (x) !!   !!  .
A: audio, V: video`
		if got := m.String(); got != want {
			t.Errorf("got\n%s", got)
		}
		if m.Err() == nil || m.Got("Anna", "Ben").Err != nil || m.Got("Ben", "Anna").Err.Error() != "Ben receives another participant's camera as Anna's" {
			t.Errorf("%v, %v", m.Err(), m.Got("Ben", "Anna").Err)
		}
		if two := Look(t.Context(), people[:1], people[1:]); two.Err() != nil {
			t.Error(two.Err())
		}
	})
}
