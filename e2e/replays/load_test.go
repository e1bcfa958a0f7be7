//go:build long

package replays

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/load"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/transcripttest"
)

// slowLine delays the signalling to a node.
type slowLine struct {
	transcript.World
	latency time.Duration
}

func (w slowLine) Dial(ctx context.Context) (net.Conn, error) {
	c, err := w.World.Dial(ctx)
	if err != nil || w.latency == 0 {
		return c, err
	}
	return transcripttest.Delay(c, w.latency), nil
}

func (p *production) expectCopies(text string, latency time.Duration, o load.Options) *load.Report {
	p.Helper()
	w, err := transcript.Remote(p.nodes[0].URL())
	p.must(err)
	o.Replay = transcript.Options{Values: p.values, Admin: media.Admin(p.nodes[0].Admin(), p.adminKey), Sign: media.LiveKitSigner("devkey", p.liveKitSecret)}
	r, err := load.Run(p.Context(), p.read(text), []transcript.World{slowLine{w, latency}}, o)
	p.must(err)
	if p.Log(r); r.Failure() != nil {
		p.Fail()
	}
	return r
}

// tapOnce returns a file of -taps, which it records if necessary.
func tapOnce(t *testing.T, name string, hold func(*production) string) string {
	t.Helper()
	file := filepath.Join(*taps, name+".jsonl")
	if *taps == "" {
		file = filepath.Join(t.TempDir(), file)
	}
	text, err := os.ReadFile(file)
	if err != nil && !t.Run("tap", func(t *testing.T) {
		p := startProduction(t)
		text = []byte(hold(p))
		p.must(os.WriteFile(file, text, 0o600))
	}) {
		t.FailNow()
	}
	return string(text)
}

// TestGeneratedCopies plays the meetings of TestGeneratedMeetings at their pace, without their media.
func TestGeneratedCopies(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			text := tapOnce(t, strconv.Itoa(seed), func(p *production) string {
				return (&generator{production: p, Rand: rand.New(rand.NewPCG(uint64(seed), 0))}).holdMeeting()
			})
			startProduction(t).expectCopies(text, 0, load.Options{Copies: 2, Ramp: time.Second, NoMedia: true})
		})
	}
}

// holdWith holds a meeting in which each participant turns on the camera, and writes two chat messages.
func holdWith(dialects ...string) func(*production) string {
	return func(p *production) string {
		g := &generator{production: p}
		g.createRoom(bridge.Settings{})
		g.startTap()
		for i, dialect := range dialects {
			g.present = append(g.present, &attendee{Driver: g.enter(dialect, names[i])})
			g.publish(g.present[i])
			g.pause(2 * time.Second)
		}
		for i := range 2 * len(dialects) {
			g.say(g.present[i%len(dialects)], "", fmt.Sprint("line ", i))
			g.pause(2 * time.Second)
		}
		for i := range dialects {
			g.try(g.present[len(dialects)-1-i].Leave)
			g.pause(time.Second)
		}
		return g.stopTap()
	}
}

// TestTimesOfAllDialects requires each time to include a known latency. A busy host can only add to it.
func TestTimesOfAllDialects(t *testing.T) {
	t.Parallel()
	const latency = 200 * time.Millisecond
	dialects := []string{"lobby", "k3k", "spreed/" + driver.SpreedReturning, "livekit", "ahoy", "asn", "nkmedia"}
	r := startProduction(t).expectCopies(tapOnce(t, "seven", holdWith(dialects...)), latency, load.Options{Copies: 1})
	for _, m := range r.Timings {
		if m.Min < load.Duration(latency) && m.Measure != load.FirstMedia { // the server may connect before the answer arrives
			t.Errorf("%+v is below the latency", m)
		}
	}
	if len(r.Timings) != 3*len(dialects) {
		t.Error("a dialect lacks a measure")
	}
}
