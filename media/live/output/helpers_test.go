package output_test

import (
	"context"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/e2e/testkit/leaks"
	"dragoman/media/live"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

func TestMain(m *testing.M) { leaks.Main(m) }

var formats = map[string]live.Format{"both": outputtest.Format, "video": {Video: true}, "audio": {SampleRate: 48000}}

func parseURL(t *testing.T, url string) output.Destination {
	t.Helper()
	d, err := output.ParseURL(bridge.Secret(url))
	if err != nil {
		t.Fatalf("%s: %v", url, err)
	}
	return d
}

func parsePolicy(t *testing.T, entries ...string) *output.Policy {
	t.Helper()
	p, err := output.ParsePolicy(entries)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// checkStatus checks the state, and a part of the reason. An empty reason must be empty.
func checkStatus(t *testing.T, o output.Output, state bridge.OutputState, reason string) output.Status {
	t.Helper()
	s := o.Status()
	if s.State != state || !strings.Contains(s.Reason, reason) || reason == "" && s.Reason != "" || strings.Contains(s.Reason, "planted") {
		t.Errorf("the output is %s (%q), want %s (%q)", s.State, s.Reason, state, reason)
	}
	if s.Ended.IsZero() != state.Running() {
		t.Errorf("the output is %s, and has ended at %v", s.State, s.Ended)
	}
	return s
}

func writeAll(o output.Output, frames []live.Frame) {
	for _, f := range frames {
		o.Write(f)
	}
}

// play writes the frames between two times, given in seconds, at their pace.
func play(o output.Output, from, to float64) {
	outputtest.Play(outputtest.Frames(outputtest.Format, time.Duration(from*1e9), time.Duration(to*1e9)), o.Write)
}

func findLongestGap(times []time.Duration) (gap time.Duration) {
	for i := 1; i < len(times); i++ {
		gap = max(gap, times[i]-times[i-1])
	}
	return gap
}

// storage is an output.Storage in memory.
type storage struct {
	mu      sync.Mutex
	files   map[string][]byte
	written map[string]int // bytes of all versions
	err     error
	delay   time.Duration
}

func newStorage() *storage { return &storage{files: map[string][]byte{}, written: map[string]int{}} }

func (s *storage) set(err error, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err, s.delay = err, delay
}

func (s *storage) Put(ctx context.Context, name string, data []byte) error {
	s.mu.Lock()
	err, delay := s.err, s.delay
	s.mu.Unlock()
	select {
	case <-time.After(delay): // virtual time
	case <-ctx.Done():
		return ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files[name] != nil && !strings.HasSuffix(name, ".m3u8") {
		return bridge.Errorf(bridge.Exists, "%s exists", name)
	}
	if err == nil {
		s.files[name] = data
		s.written[name] += len(data)
	}
	return err
}

func (s *storage) Get(_ context.Context, name string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files[name] == nil {
		return nil, fs.ErrNotExist
	}
	return s.files[name], s.err
}

// readWatchFiles returns the playlist, and the files that it names.
func readWatchFiles(t *testing.T, w *output.Watch) map[string][]byte {
	t.Helper()
	playlist, _ := w.ReadFile(recording.WatchPlaylist)
	names, err := output.ListFiles(recording.WatchPlaylist, playlist)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{recording.WatchPlaylist: playlist}
	for _, name := range names {
		if files[name], _ = w.ReadFile(name); len(files[name]) == 0 {
			t.Errorf("%s is missing", name)
		}
	}
	return files
}
