//go:build long && !race

package agents

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4/pkg/media/oggreader"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// speech is a recording of "go forward ten meters", from Debian's pocketsphinx-testdata.
const speech = "/usr/share/pocketsphinx/test/data/goforward.raw"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// installWorker copies the sample worker into a directory that has its packages.
func installWorker(t *testing.T) string {
	script, err := os.ReadFile("../../config/deploy/captions.mjs")
	check(t, err)
	packages, err := filepath.Abs("worker/node_modules")
	check(t, err)
	dir := t.TempDir()
	check(t, os.Symlink(packages, filepath.Join(dir, "node_modules")))
	check(t, os.WriteFile(filepath.Join(dir, "captions.mjs"), script, 0o600))
	return filepath.Join(dir, "captions.mjs")
}

// encodeSpeech returns the speech and a pause as Opus packets of 20 ms.
func encodeSpeech(t *testing.T) (packets [][]byte) {
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -f s16le -ar 16000 -i "+speech+" -af apad=pad_dur=2 -c:a libopus -b:a 32k -page_duration 20000 -f ogg -")...)
	cmd.Stderr = t.Output()
	ogg, err := cmd.Output()
	check(t, err)
	pages, _, err := oggreader.NewWith(bytes.NewReader(ogg))
	check(t, err)
	for page, _, err := pages.ParseNextPage(); err == nil; page, _, err = pages.ParseNextPage() {
		packets = append(packets, page)
	}
	return packets[1 : len(packets)-1] // the first page has the tags, and the last may have two packets
}

// TestManualsCaptionWorker runs the manual's worker with pocketsphinx. The page requests it for a locked room, and reads
// the speech of a k3k client, as does an Ahoy client.
func TestManualsCaptionWorker(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		configure(c)
		c.Dialects[2].Settings = map[string]any{"agents": map[string]any{"captions": "captions"}}
	}})
	t.Setenv("LIVEKIT_URL", "ws://"+n.Ports().HTTP+"/livekit/")
	t.Setenv("LIVEKIT_API_KEY", "devkey")
	t.Setenv("LIVEKIT_API_SECRET", "secret")
	runWorker(ctx, t, installWorker(t), "dev") // "start" needs a fixed port, and refuses jobs on a busy host
	join := func(dialect, name string, voice [][]byte) driver.Driver {
		d, _ := driver.Lookup(dialect)
		addr, path := n.Place(dialect)
		p := d.New(driver.Options{Addr: addr, Path: path, Name: name, Media: synth.Config{Voice: voice}})
		t.Cleanup(p.Close)
		check(t, p.Join(ctx, "talk", bridge.NoRole))
		return p
	}
	page, ann, kim := join(driver.Page, "Pat", nil), join("ahoy", "Ann", nil), join("k3k", "Kim", encodeSpeech(t))
	check(t, kim.Publish(ctx, bridge.Camera))
	check(t, page.Lock(ctx, true))
	check(t, page.(driver.Requester).Request(ctx, "startCaptions", nil))
	check(t, ann.Say(ctx, "", "/captions on"))
	rest, err := ann.(driver.Reader).Read(ctx, "Kim: go forward")
	check(t, err)
	t.Log("recognized: go forward" + rest)
	check(t, page.Saw(ctx, driver.Sight{What: driver.Captioned, Who: "Kim", Text: "go forward" + rest}))
	check(t, page.(driver.Requester).Request(ctx, "stopAgents", nil))
	check(t, ann.Saw(ctx, driver.Sight{What: driver.Said, Text: "The agent no longer listens to this room."}))
}
