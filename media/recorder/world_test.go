package recorder

import (
	"context"
	"encoding/binary"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/leaks"
	"dragoman/media"
)

func TestMain(m *testing.M) {
	testkit.SetParallel(6)
	leaks.Main(m)
}

const room = "demo"

// world has one room, one media engine and one store, and any number of services.
type world struct {
	*testing.T
	rooms   *bridge.Local
	engine  *media.Engine
	db      *store.DB
	starter *Starter
	full    atomic.Bool // the disk

	mu       sync.Mutex
	nodes    map[bridge.NodeID]*Service
	reported map[bridge.UUID][]recording.State
}

func newWorld(t *testing.T, settings bridge.Settings) *world {
	t.Parallel()
	w := &world{T: t, starter: NewStarter(), nodes: map[bridge.NodeID]*Service{}, reported: map[bridge.UUID][]recording.State{}}
	cfg := media.Default()
	cfg.UDP, cfg.TCP, cfg.Engine = "127.0.0.1:0", "", "portable"
	var err error
	w.engine, err = media.New(cfg)
	w.ok(err)
	w.db, err = store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef"})
	w.ok(err)
	w.rooms = bridge.NewLocal(bridge.LocalConfig{Observe: w.starter.Observe})
	t.Cleanup(func() {
		w.starter.Close()
		_, _, _ = w.rooms.Close(context.Background()), w.engine.Close(), w.db.Close()
	})
	w.ok(w.rooms.Create(t.Context(), bridge.Spec{ID: room, Settings: settings, Keep: true}))
	return w
}

func (w *world) ok(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) wantCode(want bridge.Code, err error) {
	w.Helper()
	if bridge.CodeOf(err) != want {
		w.Errorf("got %v, want %s", err, want)
	}
}

func (w *world) await(what string, done func() bool) {
	w.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(testkit.Timeout); !done(); <-tick.C {
		if time.Now().After(deadline) {
			w.Fatalf("timeout: %s", what)
		}
	}
}

// node returns a service whose background work does not run.
func (w *world) node(name string, edit ...func(*Config)) *Service {
	c := Config{
		Dir: w.TempDir(), MaxDuration: time.Hour, MaxActive: 8, MaxQueued: 8, MinFree: 1,
		Node: bridge.NodeID(name), NodeName: name, Rooms: w.rooms, Media: w.engine, Store: w.db.Recordings(), Tickets: w.db.Tickets(), TicketKey: "key",
		Cluster: links{w, bridge.NodeID(name)}, Log: slog.New(slog.NewTextHandler(w.Output(), nil)), Draining: func() bool { return false },
		DiskFree: func(string) (uint64, bool) { return 0, w.full.Load() },
		Notify: func(_ context.Context, r recording.Recording) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.reported[r.ID] = append(w.reported[r.ID], r.State)
		},
	}
	for _, f := range edit {
		f(&c)
	}
	s, err := New(c)
	w.ok(err)
	w.Cleanup(func() { _ = s.Close() })
	s.quickRetries, s.restartWait = 0, 0
	w.setReachable(s, true)
	return s
}

func (w *world) setReachable(s *Service, reachable bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.nodes[s.cfg.Node] = s; !reachable {
		delete(w.nodes, s.cfg.Node)
	}
}

// links implements Cluster for one node.
type links struct {
	*world
	self bridge.NodeID
}

func (l links) Request(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error) {
	l.mu.Lock()
	s := l.nodes[node]
	l.mu.Unlock()
	if s == nil {
		return nil, errNodeDown
	}
	return s.Respond(ctx, request)
}

func (l links) RequestAll(ctx context.Context, request []byte) map[bridge.NodeID][]byte {
	all := map[bridge.NodeID][]byte{}
	for _, node := range l.OtherNodes() {
		all[node], _ = l.Request(ctx, node, request)
	}
	return all
}

func (l links) OtherNodes() (nodes []bridge.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for node := range l.nodes {
		if node != l.self {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (w *world) runStarter(s *Service, plan func([]byte, persist.RoomChange) []recording.Request) {
	w.starter.Run(s, func(_ string, p []byte, c persist.RoomChange) []recording.Request { return plan(p, c) })
	w.Cleanup(w.starter.Close)
}

// speaker is a participant with a microphone.
type speaker struct {
	*bridge.Session
	pub    bridge.PublicationID
	stream *media.InletStream
	seq    uint16
}

func (w *world) join(name string) *speaker {
	s, err := w.rooms.Join(w.Context(), bridge.JoinRequest{Room: room, Name: name, Key: bridge.Secret(name), Shows: bridge.ShowsRecording})
	w.ok(err)
	p := &speaker{Session: s, pub: bridge.NewPublicationID()}
	in, err := w.engine.NewInlet(p.pub, func(string) {})
	w.ok(err)
	in.SetAvailability(media.Availability{Open: [2]bool{true, true}})
	p.stream, err = in.AddStream(bridge.Audio, "", "opus")
	w.ok(err)
	w.ok(s.Do(w.Context(), bridge.Publish{Publication: bridge.Publication{ID: p.pub, Audio: bridge.Live}}))
	return p
}

// talk sends 200 ms of audio in real time.
func (w *world) talk(people ...*speaker) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for range 10 {
		for _, p := range people {
			p.seq++
			packet := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16([]byte{0x80, 111}, p.seq), uint32(p.seq)*960)
			w.ok(p.stream.Write(append(packet, 0, 0, 0, 1, 0xf8, 0xff, 0xfe), 20, true))
		}
		<-tick.C
	}
}

// start returns when the recording has applied the room's state.
func (w *world) start(s *Service, req recording.Request) bridge.UUID {
	w.Helper()
	req.Room = room
	r, err := s.Start(w.Context(), req)
	w.ok(err)
	w.control(s, r.ID, recording.Resume)
	return r.ID
}

func (w *world) control(s *Service, id bridge.UUID, a recording.Action) recording.Recording {
	w.Helper()
	r, err := s.Control(w.Context(), id, a)
	w.ok(err)
	return r
}

// record records a speaker, and returns the finished recording.
func (w *world) record(s *Service, p *speaker, req recording.Request) recording.Recording {
	w.Helper()
	id := w.start(s, req)
	w.talk(p)
	w.control(s, id, recording.Stop)
	return w.finished(s, id)
}

func (w *world) finished(s *Service, id bridge.UUID) recording.Recording {
	w.Helper()
	w.await("the job ends", func() bool { return s.findJob(id) == nil })
	r, err := s.Get(w.Context(), id)
	w.ok(err)
	return r
}

func (w *world) read(s *Service, id bridge.UUID, name string) string {
	w.Helper()
	f, file, err := s.Open(w.Context(), id, name)
	w.ok(err)
	defer f.Close()
	data, err := io.ReadAll(f)
	if w.ok(err); int64(len(data)) != file.Size {
		w.Errorf("%+v has %d bytes", file, len(data))
	}
	return string(data)
}

// filesIn lists the files of a service's directory, except for the volume's id.
func filesIn(s *Service) (names []string) {
	_ = fs.WalkDir(s.dir.root.FS(), ".", func(name string, d fs.DirEntry, _ error) error {
		if !d.IsDir() && name != volumeFile {
			names = append(names, name)
		}
		return nil
	})
	return names
}

// withFFmpeg replaces FFmpeg with a shell script.
func (w *world) withFFmpeg(script string) func(*Config) {
	name := filepath.Join(w.TempDir(), "ffmpeg")
	w.ok(os.WriteFile(name, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	return func(c *Config) { c.FFmpeg = name }
}

// writeOutput is an FFmpeg that writes a line to its last argument.
const writeOutput = `for last; do :; done; [ "$last" = - ] || echo composed > "$last"`
