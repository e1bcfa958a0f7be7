//go:build !race || long

package replays

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/report"
	"dragoman/e2e/transcript/transcripttest"
	"dragoman/media/synth"
)

// site is a node or a cluster, with one room.
type site struct {
	*testing.T
	ctx                     context.Context
	nodes                   []*node.Node
	operator                *ctl.Client
	room                    string
	failFast                bool
	joins                   int
	values                  map[string]string // for replays
	proxy                   string            // if set, the target of replays
	adminKey, liveKitSecret string
}

func startSite(t *testing.T, size int, edits ...func(*config.Config)) *site {
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	t.Cleanup(cancel)
	s := &site{T: t, ctx: ctx, room: "team", liveKitSecret: "secret"}
	withDir := func(c *config.Config) {
		c.Transcripts.Dir, c.Recorder.Dir, c.Recorder.FFmpeg, c.Recorder.MinFree = t.TempDir(), t.TempDir(), "", 0
		for _, edit := range edits {
			edit(c)
		}
	}
	if size == 1 {
		s.nodes = []*node.Node{node.Start(t, node.Options{Config: withDir})}
	} else {
		s.nodes = node.Cluster(t, size, withDir)
	}
	s.operator = node.Operator(s.nodes[0].Admin())
	s.operator.HTTP.Timeout = testkit.Timeout
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil && !errors.Is(err, driver.ErrUnable) {
		s.Fatal(err)
	}
}

// join joins the room on the next node. A slash and a habit may follow the dialect.
func (s *site) join(dialect, name, secret string) driver.Driver {
	s.Helper()
	dialect, habit, _ := strings.Cut(dialect, "/")
	d, _ := driver.Lookup(dialect)
	addr, path := s.nodes[s.joins%len(s.nodes)].Place(dialect)
	s.joins++
	o, role := driver.Options{Addr: addr, Path: path, Name: name, Habit: habit, Media: synth.Config{Sparse: true, FewCodecs: true}}, bridge.NoRole
	if secret != "" {
		o.Secrets, role = map[bridge.Role]string{bridge.Speaker: secret}, bridge.Speaker
	}
	c := d.New(o)
	s.Cleanup(c.Close)
	s.must(c.Join(s.ctx, s.room, role))
	return c
}

// await waits until the clients whose dialects show an event have received it.
func (s *site) await(sight driver.Sight, clients ...driver.Driver) {
	s.Helper()
	for _, c := range clients {
		if c.Shows(sight.What) {
			s.must(c.Saw(s.ctx, sight))
		}
	}
}

func (s *site) awaitVideo(name string, source bridge.Source, clients ...driver.Driver) {
	s.Helper()
	for _, c := range clients {
		_, err := c.Sees(s.ctx, name, source)
		s.must(err)
	}
}

func (s *site) findID(name string) (id string) {
	room, err := s.operator.Room(s.ctx, s.room)
	s.must(err)
	for _, p := range room.Participants {
		if p.Name == name {
			id = p.ID
		}
	}
	return id
}

func (s *site) startTap() {
	s.Helper()
	if result, err := s.operator.TapMeeting(s.ctx, s.room, true); err != nil || result.Warnings != nil {
		s.Fatalf("%+v, %v", result, err)
	}
}

// stopTap returns the transcript of the meeting.
func (s *site) stopTap() string {
	s.Helper()
	result, err := s.operator.TapMeeting(s.ctx, s.room, false)
	s.must(err)
	var file bytes.Buffer
	s.must(s.operator.DownloadTranscript(s.ctx, result.Meeting, &file))
	return file.String()
}

func (s *site) parse(text string) *transcript.Script {
	s.Helper()
	script, err := transcript.Read(strings.NewReader(text))
	s.must(err)
	for i := range script.Steps {
		script.Steps[i].Within = 0
	}
	transcripttest.SetTimeout(script)
	return script
}

// replay plays a meeting on all nodes, and returns the result with its text.
func (s *site) replay(script *transcript.Script) (*transcript.Report, string) {
	s.Helper()
	var worlds []transcript.World
	for _, n := range s.nodes {
		w, err := transcript.Remote(cmp.Or(s.proxy, n.URL()))
		s.must(err)
		worlds = append(worlds, w)
	}
	o := transcript.Options{Nodes: worlds[1:], Admin: media.Admin(s.nodes[0].Admin(), s.adminKey), Sign: media.LiveKitSigner("devkey", s.liveKitSecret)}
	o.Values, o.FailFast = s.values, s.failFast
	r := media.Try(s.ctx, script, worlds[0], o)
	var text strings.Builder
	s.must(report.Text{Unfolded: true}.Write(&text, report.Result{Name: s.room, Report: r}))
	return r, text.String()
}

func (s *site) expectMatch(text string) {
	s.Helper()
	if r, result := s.replay(s.parse(text)); !r.Same() {
		s.Fatalf("%s\n%s", result, text)
	}
}

func (s *site) expectText(text string, present bool, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) != present {
			s.Errorf("%s: present is %t in\n%s", part, !present, text)
		}
	}
}
