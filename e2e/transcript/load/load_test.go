package load_test

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/load"
	"dragoman/e2e/transcript/transcripttest"
)

type object = map[string]any

// site is a cluster in virtual time.
type site struct {
	*testing.T
	network *node.Virtual
	nodes   []*node.Node
	targets []*target
}

func inSite(t *testing.T, size int, edit func(*site, *config.Config), test func(s *site)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, network: node.NewVirtual(t)}
		configure := func(c *config.Config) {
			if edit != nil {
				edit(s, c)
			}
		}
		if size == 1 {
			s.nodes = append(s.nodes, s.network.Start(t, node.Options{Config: configure}))
		} else {
			s.nodes = s.network.Cluster(t, size, configure)
		}
		for _, n := range s.nodes {
			base, _ := url.Parse(n.URL())
			s.targets = append(s.targets, &target{network: s.network, base: base})
		}
		test(s)
	})
}

// target is a node behind a line that delays the client's data.
type target struct {
	network *node.Virtual
	base    *url.URL
	delay   time.Duration
	err     error
	dials   atomic.Int32
}

func (w *target) Base() *url.URL { return w.base }

func (w *target) Dial(ctx context.Context) (net.Conn, error) {
	if w.dials.Add(1); w.err != nil {
		return nil, w.err
	}
	c, err := w.network.Outside.DialContext(ctx, "tcp", w.base.Host)
	if err != nil || w.delay == 0 {
		return c, err
	}
	return transcripttest.Delay(c, w.delay), nil
}

func (s *site) run(ctx context.Context, script *transcript.Script, o load.Options) *load.Report {
	s.Helper()
	var targets []transcript.World
	for _, w := range s.targets {
		targets = append(targets, w)
	}
	o.Replay.Admin = s.nodes[0].Operator()
	r, err := load.Run(ctx, script, targets, o)
	if err != nil {
		s.Fatal(err)
	}
	return r
}

func (s *site) expectMatch(script *transcript.Script, o load.Options) *load.Report {
	s.Helper()
	r := s.run(s.Context(), script, o)
	if r.Failure() != nil {
		s.Fatal(r)
	}
	return r
}

func (s *site) expectNoRooms() {
	s.Helper()
	var list struct{ Rooms []struct{ ID string } }
	if err := s.nodes[0].Operator().Do(s.Context(), http.MethodGet, "/api/v1/rooms", nil, &list); err != nil || len(list.Rooms) > 0 {
		s.Errorf("rooms %v, error %v", list.Rooms, err)
	}
}

func read(t *testing.T, text string) *transcript.Script {
	t.Helper()
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// tapped returns a meeting with media. edits are pairs of old and new text.
func tapped(t *testing.T, name string, edits ...string) *transcript.Script {
	t.Helper()
	text, err := os.ReadFile("../../replays/testdata/" + name + ".jsonl")
	if err != nil {
		t.Fatal(err)
	}
	edits = append(edits, `"recording":null,`, "") // a virtual node has no recorder
	return read(t, strings.NewReplacer(edits...).Replace(string(text)))
}

// mutesLength is the recorded length of mutes.jsonl, which has the meeting view, a k3k client and a Spreed client.
const mutesLength = 18817 * time.Millisecond

func TestCopiesOverACluster(t *testing.T) {
	inSite(t, 2, nil, func(s *site) {
		var progress []load.Counts
		r := s.expectMatch(tapped(s.T, "mutes"), load.Options{
			Copies: 4, Ramp: 30 * time.Second, NoMedia: true, Progress: func(c load.Counts) { progress = append(progress, c) },
		})
		if over := time.Duration(r.Took) - 30*time.Second - mutesLength; over < 0 || over > time.Second || r.Peak != 2 || r.Behind.Max > load.Duration(time.Second) {
			s.Errorf("the run is not at the recorded pace:\n%s", r)
		}
		if want := (load.Counts{Copies: 4, Running: 1, Unstarted: 3}); progress[0] != want {
			s.Errorf("progress %+v", progress)
		}
		if a, b := s.targets[0].dials.Load(), s.targets[1].dials.Load(); a == 0 || a != b {
			s.Errorf("%d and %d connections to the targets", a, b)
		}
		if !slices.Contains(r.Unchecked, 22) || !strings.Contains(r.String(), "steps were not checked") {
			s.Errorf("unchecked lines %v in\n%s", r.Unchecked, r)
		}
		s.expectNoRooms()
	})
}

// In virtual time the server takes almost no time, so each measure is a number of round trips.
func TestTimesBehindASlowLine(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		const trip, serverTime = 150 * time.Millisecond, 5 * time.Millisecond
		s.targets[0].delay = trip
		r := s.expectMatch(tapped(s.T, "mutes"), load.Options{Copies: 2, NoMedia: true})
		for _, m := range r.Timings {
			want := load.Duration(trip)
			if m.Measure == load.Join { // the handshake and the request
				want *= 2
			}
			if m.Min < want || m.Max > want+load.Duration(serverTime) || m.Measure == load.Join && m.Count != 2 {
				s.Errorf("%+v, want %s", m, want)
			}
		}
		if len(r.Timings) != 6 || r.Behind.P50 < load.Duration(trip) || r.Generator.Lag.Max > 0 {
			s.Error(r)
		}
		if text, err := json.Marshal(r); err != nil || !strings.Contains(string(text), `{"measure":"join","dialect":"k3k","count":2,"min_ms":30`) {
			s.Errorf("%s, %v", text, err)
		}
	})
}

const handwritten = `{"transcript":1,"dialect":"ahoy","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_CREATE_request","conferenceID":"team","transactionID":"1"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_CREATE_response","transactionID":"1","status":200,"$rest":true}}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"team","name":"A","transactionID":"2"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_JOIN_response","transactionID":"2","status":200,"$rest":true}}
{"who":"a","do":"nothing","for":"5s"}`

func TestHandwrittenCopiesDoNotMeet(t *testing.T) {
	inSite(t, 2, nil, func(s *site) {
		for _, w := range s.targets {
			w.base.Path = "/ahoy"
		}
		r := s.expectMatch(read(s.T, handwritten), load.Options{Copies: 6, Ramp: time.Second})
		if a, b := s.targets[0].dials.Load(), s.targets[1].dials.Load(); a != 3 || b != 3 || len(r.Timings) != 2 {
			s.Errorf("%d and %d connections to the targets\n%s", a, b, r)
		}
	})
}

func TestFailuresAreGrouped(t *testing.T) {
	inSite(t, 1, func(_ *site, c *config.Config) { c.Limits.Rooms = 3 }, func(s *site) {
		r := s.run(s.Context(), tapped(s.T, "mutes", `"Type":"Conference"`, `"Type":"Conference","Extra":1`), load.Options{Copies: 5, NoMedia: true})
		if len(r.Failures) != 2 || r.Failure() == nil {
			s.Fatal(r)
		}
		differs, refused := r.Failures[0], r.Failures[1]
		if differs.Count != 3 || differs.Line != 29 || refused.Count != 2 || !strings.Contains(strings.Join(refused.Hints, ""), "limits.rooms") {
			s.Error(r)
		}
		s.expectNoRooms()
	})
}

// Permissions do not depend on tracks.
func TestPermissionsAreCheckedWithoutMedia(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		r := s.run(s.Context(), tapped(s.T, "mutes", `"muteRemote":true`, `"muteRemote":false`), load.Options{Copies: 1, NoMedia: true})
		if r.Failed != 1 || !strings.Contains(r.String(), "can.muteRemote") {
			s.Error(r)
		}
	})
}

func TestLimitsOfOneAddress(t *testing.T) {
	limit := func(_ *site, c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "spreed", Enabled: true}, {Name: "k3k", Enabled: true, Settings: object{"limits": object{"tickets": 2}}}}
	}
	inSite(t, 1, limit, func(s *site) {
		r := s.run(s.Context(), tapped(s.T, "mutes"), load.Options{Copies: 4, NoMedia: true})
		if r.Failed != 2 || !strings.Contains(r.String(), "all copies have one address") {
			s.Error(r)
		}
	})
}

func TestGeneratorWithoutPorts(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		s.targets[0].err = &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.EADDRNOTAVAIL)}
		if r := s.run(s.Context(), read(s.T, handwritten), load.Options{Copies: 2}); !strings.Contains(r.String(), "was the limit: it ran out of local ports") {
			s.Error(r)
		}
	})
}

func TestInterruption(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		s.targets[0].delay = 100 * time.Millisecond
		ctx, cancel := context.WithCancel(s.Context())
		time.AfterFunc(25*time.Second+150*time.Millisecond, cancel) // the third copy waits for a response
		r := s.run(ctx, tapped(s.T, "mutes"), load.Options{Copies: 5, Ramp: 50 * time.Second, NoMedia: true})
		if want := (load.Counts{Copies: 5, Matched: 1, Interrupted: 2, Unstarted: 2}); r.Counts != want || r.Failure() == nil || len(r.Timings) == 0 {
			s.Error(r)
		}
		s.expectNoRooms()
	})
}

func TestTimeoutAllowsForTheLength(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		s.expectMatch(tapped(s.T, "mutes"), load.Options{Copies: 1, Timeout: time.Second, NoMedia: true})
	})
}

// The server removes an asn party after 30 seconds without a request.
func TestKeepAlivesDuringPauses(t *testing.T) {
	const meeting = `{"transcript":1,"dialect":"meeting","title":"t","needs":["media"],"room":{"name":"team","settings":{}}}
{"do":"fresh","t":1,"as":"room","like":"team"}
{"who":"Ann","do":"dial","t":1,"path":"/asn/ws","dialect":"asn"}
{"who":"Ann","dir":">","t":2,"msg":{"invoke":{"invokeID":1,"operationID":3501,"operationName":"asnJoinConference","argument":{"bPublisher":true,"capabilities":{"eClientCapabilities":[1],"customCapabilities":[]},"u8sConferenceID":"${room}","contact":{"u8sDisplayName":"Ann"}}}}}
{"who":"Ann","dir":"<","t":3,"msg":{"result":{"invokeID":1,"$rest":true}}}
{"who":"Ann","dir":"<","t":3,"msg":{"state":"participant","id":{"$cap":"ann"},"name":"Ann","$rest":true}}
{"who":"Ann","do":"nothing","t":70000}`
	inSite(t, 1, nil, func(s *site) { s.expectMatch(read(s.T, meeting), load.Options{Copies: 1, NoMedia: true}) })
}

func TestRefusals(t *testing.T) {
	meeting, targets := tapped(t, "early-move"), []transcript.World{&target{}}
	for want, c := range map[string]struct {
		script *transcript.Script
		load.Options
	}{
		"invalid number of copies":  {meeting, load.Options{}},
		"negative":                  {meeting, load.Options{Copies: 1, Ramp: -1}},
		"cannot be strict":          {meeting, load.Options{Copies: 1, NoMedia: true, Replay: transcript.Options{Strict: true}}},
		`share the variable "room"`: {meeting, load.Options{Copies: 2, Replay: transcript.Options{Values: map[string]string{"room": "team"}}}},
		"would share a room":        {tapped(t, "early-move", `"do":"fresh"`, `"do":"let"`), load.Options{Copies: 2}},
		"the meeting needs":         {tapped(t, "mutes"), load.Options{Copies: 2}},
		"without its media":         {tapped(t, "mutes-k3k"), load.Options{Copies: 2, NoMedia: true}},
	} {
		if _, err := load.Run(t.Context(), c.script, targets, c.Options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
