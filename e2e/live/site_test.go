//go:build long && !race

package live

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge/store/pgtest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

const (
	room            = "public"
	previousRelease = "../../bin/dragoman-f81e182b"
	// secret is the middle of every stream key. The redacted form of a key does not contain it.
	secret = "planted-stream-key"
)

var database *pgtest.Server

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	quiet.SDK()
	var err error
	if database, err = pgtest.Start(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer database.Close()
	return m.Run()
}

// site is a cluster of processes that share one recorder.dir.
type site struct {
	*testing.T
	name, dir, store string
	config           string // more lines of each node's file
	nodes            []*process

	receiver *httptest.Server
	mu       sync.Mutex
	webhooks bytes.Buffer
}

// process is a node of a site.
type process struct {
	*node.Process
	site *site
	name string
}

func newSite(t *testing.T, name string) *site {
	s := &site{T: t, name: name, dir: t.TempDir()}
	key := make([]byte, 32)
	rand.Read(key)
	var err error
	s.store, err = database.Database(t.Context())
	s.check(err, os.WriteFile(filepath.Join(s.dir, "keys"), []byte(base64.StdEncoding.EncodeToString(key)), 0o600))
	s.receiver = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.webhooks.Write(body)
	}))
	t.Cleanup(s.receiver.Close)
	return s
}

func (s *site) check(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

// await polls a condition.
func (s *site) await(what string, met func() bool) {
	s.Helper()
	for end := time.Now().Add(2 * testkit.Timeout); !met(); <-time.After(100 * time.Millisecond) {
		if time.Now().After(end) {
			s.Fatalf("timeout: %s", what)
		}
	}
}

var streaming = []string{"DRAGOMAN_RECORDER_STREAMING=true", "DRAGOMAN_RECORDER_STREAM_HOSTS=127.0.0.1"}

// start starts a node, and waits until all running nodes reach each other. An empty binary is this version.
func (s *site) start(name, binary string, env ...string) *process {
	s.Helper()
	file := filepath.Join(s.TempDir(), "dragoman.yaml")
	s.check(os.WriteFile(file, fmt.Appendf(nil, `load: {cores: -1}
drain: {timeout: 20s, spread: 1s}
recorder: {dir: %[1]s/recordings, min_free: 0}
store: {url: %[2]q, key: a key that all nodes share}
webhooks: [{url: %[3]q, secret: a secret for the webhooks}]
dialects: [{name: ahoy}, {name: nkmedia}, {name: spreed, type: Room}, {name: livekit, webhooks: [{url: %[3]q}]}]
cluster: {name: %[4]s, node: %[5]s, key_file: %[1]s/keys, bind: "127.0.0.1:0", link: {listen: "127.0.0.1:0"}}
%[6]s
`, s.dir, s.store, s.receiver.URL, s.name, name, s.config), 0o600))
	cmd := exec.Command(cmp.Or(binary, node.Binary(s)), "serve", "--dev", "--config", file)
	if running := s.listRunning(); len(running) > 0 {
		env = append(slices.Clip(env), "DRAGOMAN_CLUSTER_SEEDS="+running[0].Ports.Gossip)
	}
	cmd.Env = append(node.FreePortEnv(), env...)
	p := &process{Process: node.Serve(s, cmd), site: s, name: name}
	s.nodes = append(s.nodes, p)
	s.await("the nodes reach each other", func() bool {
		running := s.listRunning()
		return !slices.ContainsFunc(running, func(p *process) bool {
			all, _ := p.operator().Nodes(s.Context())
			return len(slices.DeleteFunc(all, func(n admin.Node) bool { return !n.Answers })) != len(running)
		})
	})
	return p
}

func (s *site) listRunning() []*process {
	return slices.DeleteFunc(slices.Clone(s.nodes), (*process).hasExited)
}

func (p *process) hasExited() bool {
	select {
	case <-p.Exited:
		return true
	default:
		return false
	}
}

func (p *process) operator() *ctl.Client { return node.Operator("http://" + p.Ports.Admin) }

// egress returns a client of LiveKit's Egress service, and the context with its token.
func (p *process) egress() (livekit.Egress, context.Context) {
	token, err := auth.NewAccessToken("devkey", "secret").SetVideoGrant(&auth.VideoGrant{RoomRecord: true}).ToJWT()
	ctx, failed := twirp.WithHTTPRequestHeaders(p.site.Context(), http.Header{"Authorization": {"Bearer " + token}, "Connection": {"close"}})
	p.site.check(err, failed)
	return livekit.NewEgressProtobufClient("http://"+p.Ports.HTTP+"/livekit", http.DefaultClient), ctx
}

// startStream streams the room to URLs, and to the segments if they are not nil.
func (p *process) startStream(segments *livekit.SegmentedFileOutput, urls ...string) (id string) {
	p.site.Helper()
	request := &livekit.RoomCompositeEgressRequest{
		RoomName: room, Layout: "grid", StreamOutputs: []*livekit.StreamOutput{{Protocol: livekit.StreamProtocol_RTMP, Urls: urls}},
		Options: &livekit.RoomCompositeEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{
			Width: 480, Height: 270, Framerate: 10, VideoBitrate: 500, KeyFrameInterval: 1,
		}},
	}
	if segments != nil {
		request.SegmentOutputs = []*livekit.SegmentedFileOutput{segments}
	}
	client, ctx := p.egress()
	info, err := client.StartRoomCompositeEgress(ctx, request)
	p.site.check(err)
	return info.GetEgressId()
}

func (p *process) getStream(id string) *livekit.EgressInfo {
	client, ctx := p.egress()
	if list, _ := client.ListEgress(ctx, &livekit.ListEgressRequest{EgressId: id}); len(list.GetItems()) > 0 {
		return list.GetItems()[0]
	}
	return nil // its getters return zero values
}

// stopStream returns the final state.
func (p *process) stopStream(id string) (info *livekit.EgressInfo) {
	p.site.Helper()
	client, ctx := p.egress()
	_, err := client.StopEgress(ctx, &livekit.StopEgressRequest{EgressId: id})
	p.site.check(err)
	p.site.await("the stream has ended", func() bool {
		info = p.getStream(id)
		return info.GetStatus() > livekit.EgressStatus_EGRESS_ENDING
	})
	return info
}

// listChildren returns the command lines of a node's children, by process ID.
func (p *process) listChildren() map[int]string {
	children := map[int]string{}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.Cmd.Process.Pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		for field := range strings.FieldsSeq(string(text)) {
			pid, _ := strconv.Atoi(field)
			children[pid] = readCommand(pid)
		}
	}
	return children
}

// readCommand returns "" for a process that has ended.
func readCommand(pid int) string {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return strings.ReplaceAll(string(line), "\x00", " ")
}

func (s *site) awaitEndOf(children map[int]string) {
	s.Helper()
	if len(children) == 0 {
		s.Fatal("the node had no children")
	}
	for pid, command := range children {
		s.await("the end of "+command, func() bool { return readCommand(pid) == "" || readCommand(pid) != command })
	}
}

// query returns the first column of a query's rows.
func (s *site) query(statement string) (values []string) {
	s.Helper()
	db, err := sql.Open("pgx", s.store)
	s.check(err)
	defer db.Close()
	rows, err := db.QueryContext(s.Context(), statement)
	s.check(err)
	defer rows.Close()
	for rows.Next() {
		var value string
		s.check(rows.Scan(&value))
		values = append(values, value)
	}
	s.check(rows.Err())
	return values
}

func (s *site) readWebhooks() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.webhooks.String()
}

// checkSecrecy searches the logs, the webhooks and all tables for a stream key.
func (s *site) checkSecrecy() {
	s.Helper()
	places := map[string]string{"the webhooks": s.readWebhooks()}
	for i, p := range s.nodes {
		places[fmt.Sprint("the log of process ", i)] = p.Log.String()
	}
	for _, table := range s.query(`SELECT tablename FROM pg_tables WHERE schemaname = current_schema()`) {
		places["the table "+table] = strings.Join(s.query(`SELECT CAST(t AS TEXT) FROM `+table+` t`), "\n")
	}
	for place, text := range places {
		if strings.Contains(text, secret) {
			s.Errorf("a stream key is in %s", place)
		}
	}
	if !strings.Contains(places["the table recordings"], "rtmp://") || !strings.Contains(places["the webhooks"], "rtmp://") {
		s.Error("the store or the webhooks lack the stream's redacted URL")
	}
}
