//go:build long && !race

package browser

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/e2e/testkit/vacant"
)

const (
	crowdSize   = 2000
	crowdPeriod = 20 * time.Second
)

// readSample returns a file of config/deploy.
func readSample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../config/deploy/" + name)
	check(t, err)
	return string(text)
}

// readProcessCPU returns the CPU time of a process's threads, without its children.
func readProcessCPU(t *testing.T, pid int) (sum time.Duration) {
	t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	check(t, err)
	for _, file := range threads {
		text, _ := os.ReadFile(file) // the thread may have ended
		field, _, _ := strings.Cut(string(text), " ")
		ns, _ := strconv.ParseInt(field, 10, 64)
		sum += time.Duration(ns)
	}
	return sum
}

// goLiveWithoutPage streams a room with one silent participant, and returns the key of its link.
func goLiveWithoutPage(t *testing.T, address string) string {
	t.Helper()
	ws, response, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+address+"/lobby/meeting?live", nil)
	check(t, err)
	check(t, response.Body.Close())
	join := map[string]any{"type": "join", "room": "lecture", "name": "Mona", "create": true, "key": rand.Text(), "visit": rand.Text()}
	check(t, ws.WriteJSON(join), ws.WriteJSON(map[string]string{"type": "goLive"}), ws.WriteJSON(map[string]string{"type": "liveLink"}))
	var m struct {
		Data struct{ Path, Error, Message string }
	}
	for m.Data.Path == "" {
		_, frame, err := ws.ReadMessage()
		check(t, err)
		if _ = json.Unmarshal(frame, &m); m.Data.Error != "" { // other messages have other data
			t.Fatal(m.Data.Message)
		}
	}
	var reader sync.WaitGroup
	reader.Go(func() {
		for err := error(nil); err == nil; _, _, err = ws.ReadMessage() { // reading answers the server's pings
		}
	})
	t.Cleanup(func() {
		ws.Close()
		reader.Wait()
	})
	_, key, _ := strings.Cut(m.Data.Path, "#")
	return key
}

// crowd is a set of viewers that send the watch page's requests, each on its own connection.
type crowd struct {
	root, key string
	viewers   sync.WaitGroup

	playing, requests, segments, failures atomic.Int64
}

var playlistFiles = regexp.MustCompile(`[\w-]+\.(mp4|m4s)`)

// fetch returns the body of a successful response.
func (c *crowd) fetch(ctx context.Context, client *http.Client, name string) []byte {
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.root+name, nil) // the URL is valid
	if name == "link.json" {
		r.Header.Set("Authorization", "Bearer "+c.key)
	}
	c.requests.Add(1)
	response, err := client.Do(r)
	if err == nil {
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err == nil && response.StatusCode == http.StatusOK {
			return body
		}
	}
	c.failures.Add(1)
	return nil
}

// watch polls at the intervals of watch.js.
func (c *crowd) watch(ctx context.Context) {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // the test's certificate
	defer transport.CloseIdleConnections()
	client, seen := &http.Client{Transport: transport}, map[string]bool{}
	var link struct{ Path string }
	_ = json.Unmarshal(c.fetch(ctx, client, "link.json"), &link) // fetch has counted a failure
	for round := 0; ctx.Err() == nil; round++ {
		if round%3 == 0 {
			c.fetch(ctx, client, link.Path+"/status.json")
		}
		names, isFirst := playlistFiles.FindAllString(string(c.fetch(ctx, client, link.Path+"/live.m3u8")), -1), len(seen) == 0
		for i, name := range names {
			isSkipped := isFirst && i > 0 && i < len(names)-2
			if !seen[name] && !isSkipped && c.fetch(ctx, client, link.Path+"/"+name) != nil {
				c.segments.Add(1)
			}
			seen[name] = true
		}
		if isFirst && len(seen) > 0 {
			c.playing.Add(1)
		}
		select {
		case <-ctx.Done():
		case <-time.After(525*time.Millisecond + mathrand.N(350*time.Millisecond)): //nolint:gosec // jitter
		}
	}
}

// grow adds viewers at 200 a second, and waits until all of them play.
func (c *crowd) grow(ctx context.Context, t *testing.T, size int) {
	t.Helper()
	tick := time.Tick(5 * time.Millisecond)
	for range size - int(c.playing.Load()) {
		<-tick
		c.viewers.Go(func() { c.watch(ctx) })
	}
	for deadline := timeoutContext(t); c.playing.Load() < int64(size); <-tick {
		check(t, deadline.Err())
	}
}

// TestWatchCrowd compares the node's work for one viewer with that for 2 000, behind the cache of nginx-watch.conf.
func TestWatchCrowd(t *testing.T) {
	process, address := startNodeProcess(t, streamingNode+"="+t.TempDir())
	var forwarded atomic.Int64
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	counter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		forwarded.Add(1)
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(counter.Close)
	https, upstream := vacant.Addr(t), counter.Listener.Addr().String()
	startNginx(t, https, upstream, watchCache(t, upstream)...)

	c := &crowd{root: "https://" + https + "/watch/", key: goLiveWithoutPage(t, address)}
	ctx, cancel := context.WithCancel(t.Context())
	defer c.viewers.Wait()
	defer cancel()
	measure := func(size int) (int64, time.Duration) {
		c.grow(ctx, t, size)
		for _, count := range []*atomic.Int64{&forwarded, &c.requests, &c.segments, &c.failures} {
			count.Store(0)
		}
		start := readProcessCPU(t, process.Process.Pid)
		<-time.After(crowdPeriod) // the measured period
		requests, cpu, segments := forwarded.Load(), readProcessCPU(t, process.Process.Pid)-start, float64(c.segments.Load())/float64(size)
		t.Logf("%d viewers in %s: %d requests to nginx, %d to the node; %s of the node's CPU time; %.1f segments each",
			size, crowdPeriod, c.requests.Load(), requests, cpu.Round(time.Millisecond), segments)
		if want := crowdPeriod.Seconds()/2 - 2; segments < want || c.failures.Load() > 0 {
			t.Errorf("%d requests have failed; each viewer needs at least %.0f segments", c.failures.Load(), want)
		}
		return requests, cpu
	}
	fewRequests, fewCPU := measure(1)
	if requests, cpu := measure(crowdSize); requests > 2*fewRequests || cpu > 2*fewCPU {
		t.Errorf("%d viewers cost the node more than twice as much as one", crowdSize)
	}
}
