//go:build long && !race

package cluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// BenchmarkHistoryCPU profiles a node for two minutes during a meeting of eight, and reports the share of measuring and
// storing the calls. The difference between two runs would be below their noise. Use -benchtime=1x.
func BenchmarkHistoryCPU(b *testing.B) {
	const (
		ofHistory    = `bridge/history\.|measureCall|NoteReport|countNACK|countNewest|skipTo|countStall`
		ofForwarding = `media/port\.\(\*loop\)|runTicker`
	)
	c := &testCluster{TB: b, dir: b.TempDir()}
	c.keys, c.database = c.keyFile("keys"), "sqlite:"+c.dir+"/db"
	n := c.add("n0")
	var people []*person
	for i := range 8 { // the default of media.max_speakers
		p := c.newCaller(n, "room", "ahoy", driver.Options{Name: fmt.Sprint("Participant ", i), Media: synth.Config{Bitrate: 800_000}})
		c.do("join", p.joinAndPublish)
		people = append(people, p)
	}
	c.waitForMedia(people)
	pprof := func(args ...string) string {
		cmd := exec.Command("go", append([]string{"tool", "pprof"}, args...)...)
		cmd.Env = append(os.Environ(), "PPROF_TMPDIR="+c.dir)
		out, err := cmd.CombinedOutput()
		if err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	profile := filepath.Join(c.dir, "cpu")
	pprof("-proto", "-output="+profile, "http://"+n.ports.Admin+"/api/v1/profiles/cpu?seconds=120")
	milliseconds := func(focus string) float64 {
		top := pprof("-top", "-unit=ms", "-nodefraction=0", "-focus="+focus, profile)
		ms, _ := strconv.ParseFloat(regexp.MustCompile(`accounting for (\d+)`).FindStringSubmatch(top)[1], 64)
		return ms
	}
	if got := len(n.readHistory("room")); got != len(people) {
		b.Fatalf("the history has %d participants", got)
	}
	own, forwarding := milliseconds(ofHistory), milliseconds(ofForwarding)
	b.ReportMetric(own, "history-ms")
	b.ReportMetric(forwarding, "forwarding-ms")
	b.ReportMetric(100*own/forwarding, "%")
}

// BenchmarkHistorySize reports the growth of an SQLite file, including indexes, for calls of several lengths whose records
// are rewritten every minute. Use -benchtime=1x.
func BenchmarkHistorySize(b *testing.B) {
	for _, length := range []time.Duration{5 * time.Minute, 20 * time.Minute, time.Hour} {
		b.Run(length.String(), func(b *testing.B) {
			const calls = 200
			growth := storeCalls(b, calls, length) - storeCalls(b, 0, length)
			b.ReportMetric(float64(growth)/1024/calls/length.Hours(), "KiB/participant-hour")
		})
	}
}

// storeCalls returns the size of a database with n concurrent calls.
func storeCalls(b *testing.B, n int, length time.Duration) int64 {
	file := filepath.Join(b.TempDir(), "db")
	db, err := store.Open(b.Context(), store.Config{URL: "sqlite:" + file, Key: "the key of this benchmark"})
	if err != nil {
		b.Fatal(err)
	}
	collector, calls, start := history.NewCollector("node-1", nil, func() bool { return true }), make([]bridge.Call, n), time.Now().Add(-length)
	for i := range calls {
		calls[i] = bridge.Call{
			ID: bridge.NewUUID(), Room: bridge.RoomID(fmt.Sprint("weekly-meeting-", i/10)), Participant: bridge.NewParticipantID(),
			Name: fmt.Sprint("Participant ", i), Dialect: "lobby", Client: strings.Repeat("a user agent ", 10), Device: strings.Repeat("d", 22),
		}
	}
	counts := func() bridge.PacketCounts {
		return bridge.PacketCounts{Packets: 1000, Lost: rand.Uint64N(30), Bytes: 1e5 + rand.Uint64N(3e6)}
	}
	for at := bridge.MeasureInterval; at <= length; at += bridge.MeasureInterval {
		for _, call := range calls {
			collector.Report(bridge.CallReport{
				Call: call, From: start.Add(at - bridge.MeasureInterval), To: start.Add(at), Ended: at == length,
				Traffic: bridge.Traffic{Up: counts(), Down: counts(), RoundTrip: rand.N(200 * time.Millisecond), Path: bridge.PathTCP},
			})
		}
		if err := collector.Flush(b.Context(), db.Calls()); err != nil {
			b.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		b.Fatal(err)
	}
	info, err := os.Stat(file)
	if err != nil {
		b.Fatal(err)
	}
	return info.Size()
}
