//go:build long && !race && linux

package recording

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// realAudio sends Opus that the mixer can decode, with synthetic video, which carries the time of its departure.
type realAudio struct{ capturetest.Clip }

func (a realAudio) Audio(at time.Duration) []byte { return a.At(at) }
func (realAudio) Video(int, time.Duration) []byte { return nil }

// readUsage returns the CPU time and the resident memory of a process.
func readUsage(b *testing.B, pid int) (cpu time.Duration, mebibytes float64) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	check(b, err)
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	field := func(number int) int { // as in proc_pid_stat(5)
		n, err := strconv.Atoi(fields[number-3])
		check(b, err)
		return n
	}
	return time.Duration(field(14)+field(15)) * 10 * time.Millisecond, float64(field(24)*os.Getpagesize()) / (1 << 20)
}

// latencies collects the video latency of all clients.
type latencies struct {
	mu  sync.Mutex
	all []time.Duration
}

func (l *latencies) add(kind string, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if kind == "video" {
		l.all = append(l.all, d)
	}
}

func (l *latencies) take() (sorted []time.Duration) {
	l.mu.Lock()
	sorted, l.all = l.all, nil
	l.mu.Unlock()
	slices.Sort(sorted)
	return sorted
}

const rounds, settle, window = 3, 2 * time.Second, 5 * time.Second

// startMeetingOfTen returns a function that measures the meeting once, and adds the figures to results.
func startMeetingOfTen(b *testing.B, addr string, pid int, results map[string][]float64) func(mode string) {
	var delays latencies
	media := synth.Config{Bitrate: 800_000, Departures: new(synth.Departures), OnDelay: delays.add, Real: realAudio{capturetest.Audio(b, 440)}}
	var members []driver.Member
	for i := range 10 {
		name := fmt.Sprint("Participant ", i)
		members = append(members, driver.Member{Driver: join(b, "ahoy", addr, name, media), Name: name})
	}
	ctx, cancel := context.WithTimeout(b.Context(), testkit.Timeout)
	defer cancel()
	for _, viewer := range members {
		for _, other := range members {
			if other.Name != viewer.Name {
				_, err := viewer.Sees(ctx, other.Name, bridge.Camera)
				check(b, err)
			}
		}
	}
	return func(mode string) {
		time.Sleep(settle) //nolint:forbidigo // a period of the measurement
		delays.take()
		before, _ := readUsage(b, pid)
		time.Sleep(window) //nolint:forbidigo // a period of the measurement
		after, _ := readUsage(b, pid)
		all := delays.take()
		if len(all) == 0 {
			b.Fatal("no frames arrived")
		}
		for unit, value := range map[string]float64{
			"frames/s": float64(len(all)) / window.Seconds(), // 2250 unless the host is too busy
			"cores":    (after - before).Seconds() / window.Seconds(), "p50-ms": all[len(all)/2].Seconds() * 1000, "p99-ms": all[len(all)*99/100].Seconds() * 1000,
		} {
			results[mode+"-"+unit] = append(results[mode+"-"+unit], value)
		}
	}
}

func reportMedians(b *testing.B, results map[string][]float64) {
	for unit, values := range results {
		slices.Sort(values)
		b.Logf("%s: %.3f", unit, values)
		b.ReportMetric(values[rounds/2], unit)
	}
}

// BenchmarkCapture measures a node in its own process during a meeting of ten, alternately with and without a
// recording. All ten talk all the time. The last recording lasts 43 s, to show its memory. Use -benchtime=1x.
func BenchmarkCapture(b *testing.B) {
	process, ports := startProcess(b, b.TempDir(), "")
	operator, pid := node.Operator("http://"+ports.Admin), process.Process.Pid
	results := map[string][]float64{}
	measure := startMeetingOfTen(b, ports.HTTP, pid, results)
	for round := range rounds {
		measure("off")
		id := startRecording(b, operator)
		measure("on")
		for i := 0; round == rounds-1 && i < 3; i++ {
			time.Sleep(12 * time.Second) //nolint:forbidigo // a period of the measurement
			_, resident := readUsage(b, pid)
			b.ReportMetric(resident, fmt.Sprintf("MiB-after-%ds", 19+12*i))
		}
		_, err := operator.ControlRecording(b.Context(), id, "stop")
		check(b, err)
	}
	reportMedians(b, results)
}

// BenchmarkFinishing starts a meeting of ten while its node mixes and composes on all cores, and measures it then and
// afterwards. Use -benchtime=1x.
func BenchmarkFinishing(b *testing.B) {
	process, ports := startProcess(b, b.TempDir(), "ffmpeg")
	operator := node.Operator("http://" + ports.Admin)
	recorded := join(b, "ahoy", ports.HTTP, "Ann", synth.Config{Real: newClips(b, "red", 1000)})
	var ids []string
	for range min(4*runtime.NumCPU(), 32) {
		ids = append(ids, startRecording(b, operator))
	}
	time.Sleep(20 * time.Second) //nolint:forbidigo // the length of the recordings
	for _, id := range ids {
		_, err := operator.ControlRecording(b.Context(), id, "stop")
		check(b, err)
	}
	check(b, recorded.Leave(b.Context()))
	results := map[string][]float64{}
	measure := startMeetingOfTen(b, ports.HTTP, process.Process.Pid, results)
	for range rounds {
		measure("finishing")
	}
	all, err := operator.Recordings(b.Context(), recording.Filter{})
	check(b, err)
	if !slices.ContainsFunc(all.Recordings, func(r admin.MediaRecording) bool { return r.State == recording.Ending }) {
		b.Error("the recordings have finished before the end of the measurement")
	}
	for _, id := range ids {
		waitFor(b, operator, id, func(r admin.MediaRecording) bool { return r.State == recording.Complete })
	}
	for range rounds {
		measure("idle")
	}
	reportMedians(b, results)
}
