//go:build long && !race

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit/seaweedfs"
)

func recordOnOneNode(t *testing.T, env ...string) *recordedMeeting {
	c := newTestCluster(t)
	n := c.add("n0", recorderEnv(t.TempDir(), env...)...)
	return c.recordMeeting(n, n, n)
}

// installFFmpeg creates a script that runs a shell command and then FFmpeg.
func installFFmpeg(t *testing.T, name, command string) {
	program, err := exec.LookPath("ffmpeg")
	if err = errors.Join(err, os.WriteFile(name, fmt.Appendf(nil, "#!/bin/sh\n%s\nexec %q \"$@\"\n", command, program), 0o700)); err != nil {
		t.Fatal(err)
	}
}

// A service manager signals all processes of a unit.
func TestRecordingFaultRestart(t *testing.T) {
	t.Parallel()
	ffmpeg := filepath.Join(t.TempDir(), "ffmpeg")
	installFFmpeg(t, ffmpeg, `case "$*" in *libx264*) echo $$ > "$0.pid";; esac`)
	m := recordOnOneNode(t, "DRAGOMAN_RECORDER_FFMPEG="+ffmpeg)
	m.stop()
	m.until("FFmpeg is terminated", func() bool {
		text, _ := os.ReadFile(ffmpeg + ".pid")
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		return err == nil && syscall.Kill(pid, syscall.SIGTERM) == nil
	})
	m.front.signal(syscall.SIGTERM)
	<-m.front.cmd.Exited
	m.front.start()
	m.await("the next process shows its progress", func(r admin.MediaRecording) bool {
		return r.Progress.RemainingSeconds > 0 || r.State == recording.Complete
	})
	m.checkResult(1, time.Second)
}

// The endpoint also has a path, which SeaweedFS includes when it verifies signatures.
func TestRecordingFaultS3(t *testing.T) {
	t.Parallel()
	const prefix = "/Storage/v1"
	proxy := http.StripPrefix(prefix, httputil.NewSingleHostReverseProxy(seaweedfs.Start(t).EndpointURL()))
	var first atomic.Pointer[time.Time]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if first.CompareAndSwap(nil, new(time.Now())); time.Since(*first.Load()) < 6*time.Second {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		r.Header.Set("X-Forwarded-Prefix", prefix)
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	m := recordOnOneNode(t, bucketEnv(server.URL+prefix)...)
	m.stop()
	m.awaitReason("S3")
	m.checkResult(1, time.Second)
	m.await("the result is in the bucket", func(r admin.MediaRecording) bool { return strings.HasPrefix(r.Location, server.URL+prefix) })
}

// The disk fills during the capture, and again before the composition.
func TestRecordingFaultDisk(t *testing.T) {
	t.Parallel()
	for name, minFree := range map[string]string{"below min_free": "32MiB", "no space left": "0"} {
		t.Run(name, func(t *testing.T) {
			c, dir := newTestCluster(t), t.TempDir()
			n := &node{
				t: c, name: "n0", extra: recorderEnv(dir, "DRAGOMAN_RECORDER_MIN_FREE="+minFree),
				wrap: []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs -o size=64m tmpfs "$0" && exec "$@"`, dir},
			}
			n.start()
			c.nodes = append(c.nodes, n)
			ballast := fmt.Sprintf("/proc/%d/root%s/ballast", n.cmd.Process.Pid, dir)
			fill := func() {
				if minFree != "0" {
					c.check(os.WriteFile(ballast, make([]byte, 40<<20), 0o600))
				} else if err := os.WriteFile(ballast, make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
					t.Fatalf("the disk is not full: %v", err)
				}
			}
			m := c.recordMeeting(n, n, n)
			fill()
			m.continueFor(4 * time.Second)
			c.check(os.Remove(ballast))
			m.continueFor(8 * time.Second)
			fill()
			m.stop()
			m.awaitReason("composing the recording failed")
			c.check(os.Remove(ballast))
			m.checkResult(2, 12*time.Second)
		})
	}
}

// The captured files are in the bucket by then, and this FFmpeg needs LD_LIBRARY_PATH.
func TestRecordingFaultFFmpegInstalledLater(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ffmpeg := filepath.Join(dir, "ffmpeg")
	m := recordOnOneNode(t, append(bucketEnv(seaweedfs.Start(t).EndpointURL().String()), "DRAGOMAN_RECORDER_FFMPEG="+ffmpeg, "LD_LIBRARY_PATH="+dir)...)
	m.stop()
	m.awaitReason("no FFmpeg")
	installFFmpeg(t, ffmpeg, fmt.Sprintf(`[ "$LD_LIBRARY_PATH" = %q ] || exit 127`, dir))
	m.checkResult(1, time.Second)
}
