//go:build clients

package clients

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/chromedp/chromedp"

	"dragoman/e2e/browser/playback"
)

// A slowLine is a downlink that is too narrow for two cameras.
type slowLine struct{ kbps, cameraWidth int }

// TestSlowLine narrows the downlink of one of three pages. Each client has its own meeting, because two cores cannot
// encode full-sized video for all of them.
func TestSlowLine(t *testing.T) {
	if *recordDir != "" || !regexp.MustCompile(*onlySteps).MatchString("slow line") {
		t.Skip("the step is not selected")
	}
	setUpNetwork(t)
	for _, c := range findClients(t) {
		t.Run(c.label, func(t *testing.T) {
			s := startSite(t, []client{c})
			line := slowLine{1000, playback.CameraWidth}
			if c.dialect == "spreed" {
				line = slowLine{700, playback.SmallCameraWidth}
			}
			devices, err := playback.CreateDevices(t.TempDir(), line.cameraWidth)
			s.must(err)
			for _, camera := range [][]chromedp.ExecAllocatorOption{devices.Noisy, devices.Noisy, devices.Plain} {
				s.devices = camera
				p := s.addPage(c)
				s.must(p.tab.Preload(playback.Probe))
				p.node.Store(0)
				p.join()
			}
			s.checkSlowLine(line, s.pages[0], s.pages[1], s.pages[2])
		})
	}
}

func (s *site) checkSlowLine(line slowLine, sender, bystander, viewer *page) {
	others := len(s.pages) - 1
	for _, p := range s.pages {
		p.waitForCameras(others)
	}
	s.limitDownlink(viewer.takeSnapshot(), line.kbps)
	<-time.After(playback.AdaptTime)
	senderStart := sender.takeSnapshot()
	slowStart, fastStart := viewer.takeSnapshot(), bystander.takeSnapshot()
	<-time.After(playback.MeasureTime)
	slow, fast := viewer.takeSnapshot().Measure(slowStart, others, others), bystander.takeSnapshot().Measure(fastStart, others, others)

	table := tabwriter.NewWriter(s.Output(), 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "slow line\t%s\nviewer\t%s\nbystander\t%s\n", playback.Columns, slow, fast)
	s.must(table.Flush())
	if slow.Kbps > float64(line.kbps) {
		s.Error("media has bypassed the slow line on a new connection")
	}
	if err := errors.Join(slow.CheckAudio(), slow.CheckVideo(0)); err != nil {
		s.Errorf("viewer: %v", err)
	}
	minWidth := 0.0 // a sender with one encoding slows down for all viewers
	if bystander.dialect == "spreed" {
		minWidth = float64(line.cameraWidth)
	}
	if err := errors.Join(fast.CheckAudio(), fast.CheckVideo(minWidth)); err != nil {
		s.Errorf("bystander: %v", err)
		s.Log("sender, with Chromium's reason for each limited video:", sender.takeSnapshot().Trace(senderStart))
	}
}

func (p *page) takeSnapshot() playback.Snapshot {
	snapshot, err := eval[playback.Snapshot](p, playback.ReadStats)
	p.site.must(err)
	return snapshot
}

// waitForCameras waits until the page plays a number of fluent videos.
func (p *page) waitForCameras(n int) {
	var before, now playback.Snapshot
	if !poll(func() bool {
		if p.can("refresh") {
			p.call("refresh", true)
		}
		before, now = now, p.takeSnapshot()
		return now.Measure(before, n, n).CheckVideo(0) == nil
	}) {
		p.site.savePages("failed")
		p.site.Fatalf("%s has no fluent video on a fast line: %s", p.name, now.Trace(before))
	}
}

// limitDownlink sends the packets for all of a page's ICE candidates through one slow queue, until the test ends.
func (s *site) limitDownlink(snapshot playback.Snapshot, kbps int) {
	tc := func(args string) {
		if out, err := exec.Command("tc", strings.Fields(args)...).CombinedOutput(); err != nil {
			s.Fatalf("tc %s: %v: %s", args, err, out)
		}
	}
	tc("qdisc add dev lo root handle 1: htb") // unclassified packets pass without a limit
	s.Cleanup(func() { tc("qdisc del dev lo root") })
	tc("class add dev lo parent 1: classid 1:1 htb rate 1gbit quantum 1500")
	tc("qdisc add dev lo parent 1:1 " + playback.Qdisc(kbps))
	for _, candidate := range snapshot {
		if candidate.Port != 0 {
			tc(fmt.Sprintf("filter add dev lo parent 1: protocol ip u32 match ip dport %d 0xffff flowid 1:1", candidate.Port))
		}
	}
}
