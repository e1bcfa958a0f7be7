//go:build long

package replays

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

var (
	firstSeed = flag.Int("seed", 1, "first seed of TestGeneratedMeetings")
	seeds     = flag.Int("seeds", 10, "number of seeds")
	taps      = flag.String("taps", "", "directory that stores the transcripts; an existing one is only replayed")
)

// TestGeneratedMeetings taps random meetings, and replays each on a fresh node. A seed fixes the actions, but not their races.
func TestGeneratedMeetings(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(cmp.Or(*taps, t.TempDir()), fmt.Sprint(seed, ".jsonl"))
			text, err := os.ReadFile(file)
			hold := func(t *testing.T) {
				g := &generator{production: startProduction(t), Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
				text = []byte(g.holdMeeting())
				g.must(os.WriteFile(file, text, 0o600))
			}
			if err == nil || t.Run("tap", hold) {
				t.Log("replayed in", startProduction(t).expectCleanMatch(string(text)).Took)
			}
		})
	}
}

// TestGeneratedMutes covers each dialect, which the seeds do only by chance.
func TestGeneratedMutes(t *testing.T) {
	t.Parallel()
	for _, dialect := range append(driver.Names(), "lobby") {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			g := &generator{production: startProduction(t)}
			g.createRoom(bridge.Settings{})
			g.startTap()
			host := &attendee{Driver: g.enter("lobby", names[0])}
			user := &attendee{Driver: g.enter(dialect, names[1]), name: names[1], dialect: dialect}
			g.present = []*attendee{host, user}
			g.publish(user)
			g.must(host.Hears(g.ctx, user.name))
			g.muteAndUnmute(user)
			g.must(host.Hears(g.ctx, user.name))
			g.pause(time.Second)
			g.must(user.Leave(g.ctx))
			g.must(host.Leave(g.ctx))
			text := g.stopTap()
			g.expectText(text, true, `"hears":["Ben"]`)
			g.expectText(text, slices.Contains([]string{"ahoy", "nkmedia", "spreed"}, dialect), `"notice.muted/2"`)
			startProduction(t).expectCleanMatch(text)
		})
	}
}

// TestMuteFollowsUndetectedUnmute needs a pause in the replay, because a mute has no effect on a silent Spreed client.
func TestMuteFollowsUndetectedUnmute(t *testing.T) {
	t.Parallel()
	g := &generator{production: startProduction(t)}
	g.createRoom(bridge.Settings{})
	g.startTap()
	host := &attendee{Driver: g.enter("lobby", names[0])}
	user := &attendee{Driver: g.enter("spreed/"+driver.SpreedReturning, names[1]), name: names[1], dialect: "spreed"}
	g.present = []*attendee{host, user}
	g.pause(3 * time.Second)
	g.muteAndUnmute(user)
	text := g.stopTap()
	g.expectText(text, true, `"notice.muted/2"`)
	// A host who does not watch the stream has no checks of its media, which would wait for the unmute.
	steps := slices.DeleteFunc(strings.Split(text, "\n"), func(step string) bool {
		return strings.Contains(step, `"hears"`) || strings.Contains(step, `"sees"`)
	})
	startProduction(t).expectCleanMatch(strings.Join(steps, "\n"))
}

// TestReloadDuringClock replays a page whose old connection closes between the new one's dial and its join.
func TestReloadDuringClock(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	text, err := os.ReadFile("testdata/reload-during-grace.jsonl")
	p.must(err)
	p.expectCleanMatch(string(text))
}

// TestSlowReloadDuringClock is TestReloadDuringClock with 2.5 s between the dial and the join.
func TestSlowReloadDuringClock(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	text, err := os.ReadFile("testdata/reload-during-grace.jsonl")
	p.must(err)
	script := p.read(string(text))
	dial := findAction(script, "Olivia#3", "dial")
	earlier := script.Steps[dial].T - 2500
	for i := range script.Steps[:dial+1] {
		script.Steps[i].T = min(script.Steps[i].T, earlier)
	}
	if r, result := p.replay(script); !r.Same() {
		t.Error(result)
	}
}

type attendee struct {
	driver.Driver
	name, dialect string
	camera, muted bool
}

// generator holds one meeting.
type generator struct {
	*production
	*rand.Rand
	present        []*attendee // the first is the host
	absent         []string    // names
	dialects       []string    // weighted by repetition
	lines, cameras int
	recording      bool
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) holdMeeting() string {
	g.dialects = []string{"lobby", "lobby", "ahoy", "asn", "k3k", "nkmedia", "spreed/" + driver.SpreedReturning}
	if g.IntN(2) == 0 {
		g.host(pick(g, "meetings", "meetings", "rooms"), fields{"waits": pick(g, "uninvited", "nobody")})
	} else {
		g.createRoom(bridge.Settings{KeepChat: pick(g, 0, 50), Consent: pick(g, "ask", "notice")})
		g.dialects = append(g.dialects, "livekit", "livekit")
	}
	g.dialects = append(g.dialects, slices.Repeat([]string{pick(g, g.dialects...)}, pick(g, 0, 6, 12))...)
	g.absent = names[1:pick(g, 2, 3, 3, 4, 4, 5, 5, 6, 7, 8, 10, 12)]
	g.startTap()
	g.present = []*attendee{{Driver: g.enter("lobby", names[0]), name: names[0], dialect: "lobby"}}
	for range 1 + len(g.absent)/2 {
		g.act(g.arrive)
	}
	plan := slices.Repeat([]func(){g.arrive}, len(g.absent))
	for range 8 {
		plan = append(plan, pick(g, g.chat, g.whisper, g.useDevices, g.useDevices, g.reload, g.dropConnection, g.leave, g.poll, g.timer, g.breakouts, g.record))
	}
	plan = append(plan, func() { g.muteAndUnmute(g.present[len(g.present)-1]) })
	g.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	g.act(append(plan, g.chat)...)
	for len(g.present) > 1 {
		g.act(g.leave)
	}
	g.try(g.present[0].Leave)
	text := g.stopTap()
	g.expectText(text, false, roomPassword, cmp.Or(g.invite, g.moderatorKey), passwordOf(names[0]), "eyJ")
	return text
}

// act runs actions, of which some overlap with the effects of the previous one.
func (g *generator) act(actions ...func()) {
	for _, action := range actions {
		action()
		g.pause(pick[time.Duration](g, 0, 100, 300, 300, 1200) * time.Millisecond)
	}
}

// try runs an action that the server may refuse. The replay must repeat the refusal.
func (g *generator) try(action func(context.Context) error) {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.ctx, 5*time.Second)
	defer cancel()
	if err := action(ctx); err != nil && !errors.Is(err, driver.ErrUnable) {
		g.Log(err)
	}
}

func (g *generator) moderate(kind string, with fields) {
	g.Helper()
	g.try(func(ctx context.Context) error {
		return g.present[0].Driver.(driver.Requester).Request(ctx, kind, with)
	})
}

func (g *generator) arrive() {
	if len(g.absent) == 0 {
		return
	}
	a := &attendee{name: g.absent[0], dialect: pick(g, g.dialects...)}
	g.absent = g.absent[1:]
	if waits := g.IntN(3) == 0; waits && slices.Contains([]string{"lobby", "ahoy", "asn"}, a.dialect) {
		g.passWaitingRoom(a)
	} else {
		a.Driver = g.enter(a.dialect, a.name)
	}
	if g.present = append(g.present, a); a.dialect == "nkmedia" { // it joins by its media
		g.publish(a)
	}
}

func (g *generator) passWaitingRoom(a *attendee) {
	g.moderate("waitingRoom", fields{"on": true})
	a.Driver = g.newClient(a.dialect, a.name)
	joined := make(chan error, 1)
	go func() { joined <- a.Join(g.ctx, g.room, bridge.Speaker) }()
	for g.findID(a.name) == "" {
		g.pause(100 * time.Millisecond)
	}
	g.act(g.chat)
	g.moderate("admit", fields{"target": g.findID(a.name)})
	g.must(<-joined)
	g.moderate("waitingRoom", fields{"on": false})
}

func (g *generator) say(a *attendee, to, text string) {
	g.try(func(ctx context.Context) error { return a.Say(ctx, to, text) })
}

func (g *generator) chat() {
	g.lines++
	credential := "the password is " + roomPassword
	if g.invite != "" {
		credential = "https://meet.example.org/invite/" + g.invite
	} else if !slices.ContainsFunc(g.present[1:], func(a *attendee) bool { return a.dialect != "livekit" }) {
		credential = "hello" // the server has only the hash of a password that no client uses
	}
	g.say(pick(g, g.present...), "", pick(g, "ok", credential, fmt.Sprint("line ", g.lines), fmt.Sprint("a longer line, number ", g.lines)))
}

func (g *generator) whisper() {
	g.lines++
	if from, to := pick(g, g.present...), pick(g, g.present...); from != to {
		g.say(from, to.name, fmt.Sprint("between the two of us ", g.lines))
	}
}

func (g *generator) publish(a *attendee) {
	g.try(func(ctx context.Context) error { return a.Publish(ctx, bridge.Camera) })
	a.camera = true
	g.cameras++
}

func (g *generator) useDevices() {
	i := slices.IndexFunc(g.present, func(a *attendee) bool { return a.camera })
	if a := pick(g, g.present...); i < 0 || !a.camera && g.cameras < 2 {
		g.publish(a)
		return
	}
	a := g.present[i]
	a.muted = !a.muted
	g.try(func(ctx context.Context) error { return a.Mute(ctx, a.muted) })
}

// muteAndUnmute lets the host mute a user, who then turns the microphone off and on.
func (g *generator) muteAndUnmute(a *attendee) {
	g.Logf("the host mutes %s (%s)", a.name, a.dialect)
	if !a.camera {
		g.publish(a)
	}
	g.pause(time.Second)
	g.moderate("mute", fields{"target": g.findID(a.name)})
	g.pause(time.Second)
	g.try(func(ctx context.Context) error { return a.Mute(ctx, true) })
	g.pause(3 * time.Second) // as the notice says
	g.try(func(ctx context.Context) error { return a.Mute(ctx, false) })
	a.muted = false
}

func (g *generator) reload() {
	a := pick(g, g.present...)
	if a.camera = false; a.dialect != "lobby" {
		g.try(a.Leave)
		a.Close()
		a.Driver = g.newClient(a.dialect, a.name)
	}
	if g.must(a.Join(g.ctx, g.room, bridge.Speaker)); a.dialect == "nkmedia" {
		g.publish(a)
	}
}

func (g *generator) dropConnection() {
	i := g.IntN(len(g.present))
	a := g.present[i]
	page, isPage := a.Driver.(driver.Requester)
	switch returns := i == 0 || g.IntN(3) > 0; {
	case returns && isPage:
		page.Drop()
		g.pause(pick(g, time.Second, 3*time.Second))
		g.must(page.Resume(g.ctx))
	case returns && strings.HasPrefix(a.dialect, "spreed") && a.Join(g.ctx, g.room, bridge.Speaker) == nil:
	default:
		a.Close()
		g.present = slices.Delete(g.present, i, i+1)
	}
}

func (g *generator) leave() {
	if len(g.present) > 1 {
		i := 1 + g.IntN(len(g.present)-1)
		g.try(g.present[i].Leave)
		g.present[i].Close()
		g.present = slices.Delete(g.present, i, i+1)
	}
}

const clockSeconds = 8

// runClock starts a clock and runs actions. Then stop ends the clock, or it expires.
func (g *generator) runClock(start string, with fields, stop func(), actions ...func()) {
	expires := stop == nil || g.IntN(3) > 0
	if with["seconds"] = 600; expires {
		with["seconds"] = clockSeconds
	}
	g.moderate(start, with)
	expired := time.After((clockSeconds + 1) * time.Second)
	g.pause(pick(g, time.Second, 3*time.Second))
	if g.act(actions...); expires {
		<-expired
	} else {
		stop()
	}
}

func (g *generator) poll() {
	g.lines++
	topic, choices := fmt.Sprint("Question ", g.lines), pick(g, []string{"soup", "salad"}, []string{"3", "2"})
	vote := func() {
		a, text := pick(g, g.present...), pick(g, "/vote 2", "/vote 2", "/vote 9")
		if p, ok := a.Driver.(driver.Poller); ok {
			g.try(func(ctx context.Context) error { return p.Vote(ctx, topic, 1) })
		} else {
			g.say(a, "", text)
		}
	}
	stop := func() {
		g.try(func(ctx context.Context) error { return g.present[0].Driver.(driver.Poller).StopPoll(ctx, topic) })
	}
	g.runClock("startPoll", fields{"text": topic, "choices": choices, "live": g.IntN(2) == 0}, stop, vote, vote, vote)
}

func (g *generator) timer() {
	g.runClock("startTimer", fields{"break": g.IntN(2) == 0}, nil, g.chat, pick(g, g.chat, g.arrive))
}

func (g *generator) breakouts() {
	var groups [3][]string // the last stays in the main room
	for _, a := range g.present[1:] {
		if i, id := g.IntN(3), g.findID(a.name); id != "" {
			groups[i] = append(groups[i], id)
		}
	}
	plan := []fields{{"name": "One", "assignments": groups[0]}, {"name": "Two", "assignments": groups[1]}}
	g.runClock("openBreakouts", fields{"groups": plan}, func() { g.moderate("closeBreakouts", nil) }, g.chat, g.chat)
}

func (g *generator) record() {
	g.recording = !g.recording
	g.moderate("record", fields{"on": g.recording})
	g.pause(time.Second)
	g.say(pick(g, g.present...), "", pick(g, "/consent yes", "/consent no"))
}
