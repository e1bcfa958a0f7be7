//go:build long && !race

package live

import (
	"context"
	"fmt"
	"image"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/media/recorder/capture/capturetest"
)

func (s *site) makeClips(who person, width, height int) *clips {
	return &clips{capturetest.Audio(s, float64(who.hertz)), capturetest.Video(s, "VP8", who.color, width, height)}
}

// awaitMeeting waits until the client sees and hears exactly some participants.
func (c *mcuClient) awaitMeeting(seen, heard string) {
	s := c.site
	s.Helper()
	s.await(c.id+" sees "+seen, func() bool {
		e := c.record(2500 * time.Millisecond)
		isSeen, isHeard := s.findSeen(e.video), ""
		if heard != "" {
			isHeard = s.findHeard(e.audio)
		}
		s.Logf("%s sees %q and hears %q", c.id, isSeen, isHeard)
		return isSeen == seen && isHeard == heard
	})
}

func (p *process) countEncoders() (n int) {
	for _, command := range p.listChildren() {
		if strings.Contains(command, "libvpx") || strings.Contains(command, "libx264") {
			n++
		}
	}
	return n
}

// Ann has the mcu session. Ben is on another node, and Cem on a federated site. Eve and Fay have a private call.
func TestRoomPicture(t *testing.T) {
	remote, s := newSite(t, "remote").start("r0", ""), newSite(t, "local")
	s.config = fmt.Sprintf(`livekit: [{name: peer, url: "ws://%s/livekit", key: devkey, secret: secret}]`, remote.Ports.HTTP)
	far, near := s.start("n0", ""), s.start("n1", "")
	objector := far.join("ahoy", ben)
	viewer := near.joinMCU(mcuOptions{name: ann.name, clips: s.makeClips(ann, 160, 90)})
	federated := remote.join("ahoy", cem)
	s.check(near.operator().Peer(t.Context(), room, "peer", room))
	caller, callee := far.join("spreed", eve).(driver.Caller), near.join("spreed", fay)
	s.do(func(ctx context.Context) error {
		return caller.Saw(ctx, driver.Sight{What: driver.Came, Who: fay.name})
	})
	s.do(func(ctx context.Context) error { return caller.Call(ctx, fay.name) })
	s.do(func(ctx context.Context) error { return callee.Hears(ctx, eve.name) })
	viewer.awaitMeeting("Ann Ben Cem", "Ben Cem")
	far.joinMCU(mcuOptions{name: "H.264", onlyH264: true}).awaitMeeting("Ann Ben Cem", "")

	_, err := far.operator().StartRecording(t.Context(), admin.StartRecording{Room: room, Format: recording.Ogg})
	s.check(err)
	s.do(func(ctx context.Context) error { return objector.Say(ctx, "", bridge.ChatConsentNo) })
	s.do(func(ctx context.Context) error { return federated.Leave(ctx) })
	far.join(driver.Page, dora)
	viewer.awaitMeeting("Ann Ben Dora", "Ben Dora")

	viewer.call("media", "session", "update_media", object{"session_id": viewer.id, "mute_video": true})
	s.do(func(ctx context.Context) error { return objector.Mute(ctx, true) })
	viewer.awaitMeeting("Ben Dora", "Dora")

	children := near.listChildren()
	viewer.leave()
	s.awaitEndOf(children)
}

// Encoders send their media while they wait.
func TestPlayerOfAWaitingRoom(t *testing.T) {
	s := newSite(t, "local")
	n := s.start("n0", "")
	s.check(n.operator().Do(t.Context(), http.MethodPost, "/api/v1/rooms", object{"id": room, "waiting_room": true}, nil))
	for _, who := range []person{ann, ben, cem} {
		n.connectByWHIP("/whip/"+room+"?name="+who.name, s.makeClips(who, 160, 90))
	}
	player := n.connectByWHIP("/whep/"+room+"?layout=grid", nil)
	admit := func(selects func(name string) bool) {
		var r admin.Room
		s.check(n.operator().Do(t.Context(), http.MethodGet, "/api/v1/rooms/"+room, nil, &r))
		for _, p := range r.Participants {
			if selects(p.Name) {
				s.check(n.operator().Do(t.Context(), http.MethodPost, "/api/v1/rooms/"+room+"/admit", object{"participant": p.ID}, nil))
			}
		}
	}
	admit(func(name string) bool { return name != cem.name })
	player.awaitMeeting("Ann Ben", "")
	admit(func(name string) bool { return name == cem.name })
	player.awaitMeeting("Ann Ben Cem", "")
}

// The picture continues when the node that runs its room is killed.
func TestRoomPictureOutlastsTheOwner(t *testing.T) {
	s := newSite(t, "local")
	nodes := []*process{s.start("n0", ""), s.start("n1", "")}
	nodes[0].join("ahoy", ben)
	viewer := nodes[1].joinMCU(mcuOptions{name: ann.name, clips: s.makeClips(ann, 160, 90)})
	viewer.awaitMeeting("Ann Ben", "Ben")
	s.check(nodes[0].Cmd.Process.Kill())
	<-nodes[0].Exited
	nodes[1].join("ahoy", cem)
	viewer.awaitMeeting("Ann Cem", "Cem")
}

func TestRoomPictureOnWeakLines(t *testing.T) {
	s := newSite(t, "local")
	n := s.start("n0", "")
	for _, who := range []person{ann, ben, cem, dora} {
		n.joinMCU(mcuOptions{name: who.name, clips: s.makeClips(who, 640, 360), discards: true})
	}
	widths := map[*mcuClient]int{}
	for downlink, width := range map[int]int{0: 1280, 900_000: 640, 250_000: 320} {
		widths[n.joinMCU(mcuOptions{name: fmt.Sprint(downlink), downlink: downlink})] = width
	}
	s.await("each viewer has the layer for its line", func() (isRight bool) {
		<-time.After(5 * time.Second) // the estimates take seconds
		isRight = true
		for c, want := range widths {
			width, frames := c.observe()
			t.Logf("at %s bit/s: a width of %d, and %d frames in 10 s", c.id, width, frames)
			isRight = isRight && width == want && frames >= min(want/3, 220)
		}
		return isRight
	})
}

// TestRoomPictureSpeed logs the figures of e2e/MEASUREMENTS.md. It needs an idle host.
func TestRoomPictureSpeed(t *testing.T) {
	s := newSite(t, "local")
	n := s.start("n0", "")
	viewer := n.joinMCU(mcuOptions{name: ann.name, clips: s.makeClips(ann, 640, 360)})
	for _, who := range []person{ben, cem, dora} {
		n.joinMCU(mcuOptions{name: who.name, clips: s.makeClips(who, 640, 360), discards: true})
	}
	viewer.awaitMeeting("Ann Ben Cem Dora", "Ben Cem Dora")
	e := viewer.record(20 * time.Second)
	var latencies, firstFrames []time.Duration
	for _, at := range capturetest.Flashes(s, e.video, image.Pt(40, 40), 0, time.Hour) {
		viewer.mu.Lock()
		i := slices.IndexFunc(viewer.flashes, func(sent time.Time) bool { return e.start.Add(at).Sub(sent) < capturetest.Period })
		latencies = append(latencies, e.start.Add(at).Sub(viewer.flashes[i]).Round(time.Millisecond))
		viewer.mu.Unlock()
	}
	for i := range 20 {
		c := n.joinMCU(mcuOptions{name: fmt.Sprint("late", i), discards: true})
		firstFrames = append(firstFrames, c.awaitFirstFrame().Round(time.Millisecond))
		c.leave()
		<-time.After(time.Duration(i%5) * 300 * time.Millisecond) // varies the age of the latest key frame
	}
	slices.Sort(latencies)
	slices.Sort(firstFrames)
	t.Logf("from the camera to the viewer: %v\nfrom the request to the first frame: %v", latencies, firstFrames)
	if len(latencies) < 5 || latencies[len(latencies)/2] > 200*time.Millisecond || firstFrames[len(firstFrames)/2] > 300*time.Millisecond {
		t.Error("a median exceeds its limit")
	}

	measure := func(viewers []*mcuClient) (node, children time.Duration, packets int64) {
		count := func() (sum int64) {
			for _, c := range viewers {
				sum += c.packets.Load()
			}
			return sum
		}
		<-time.After(3 * time.Second) // the joins and their key frames are over
		node, children, packets = -readCPUTime(n.Cmd.Process.Pid), -n.readChildrenCPUTime(), -count()
		<-time.After(10 * time.Second) // the measured period
		return node + readCPUTime(n.Cmd.Process.Pid), children + n.readChildrenCPUTime(), packets + count()
	}
	layouts, alone := []string{"1x1", "2x2"}, map[string]time.Duration{}
	setLayout := func(name string) {
		viewer.call("media", "session", "conf_action", object{"session_id": viewer.id, "action": "layout", "layout": name})
	}
	for _, layout := range layouts {
		setLayout(layout)
		alone[layout], _, _ = measure(nil)
	}
	var crowd []*mcuClient
	for i := range 100 {
		crowd = append(crowd, n.joinMCU(mcuOptions{name: fmt.Sprint("viewer", i), discards: true}))
	}
	for _, layout := range layouts {
		setLayout(layout)
		node, children, packets := measure(crowd)
		t.Logf("layout %s: the node takes %v, and %v with 100 more viewers of %d packets, or %v for each packet; its children take %v",
			layout, alone[layout], node, packets, (node-alone[layout])/time.Duration(packets), children)
	}
	s.await("one encoder serves all viewers", func() bool { return n.countEncoders() == 1 })
}

// readCPUTime returns the time that a process has run; see proc_pid_stat(5).
func readCPUTime(pid int) (sum time.Duration) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // the process may have ended
	if fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:])); len(fields) > 12 {
		for _, field := range fields[11:13] {
			ticks, _ := strconv.Atoi(field)
			sum += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return sum
}

func (p *process) readChildrenCPUTime() (sum time.Duration) {
	for pid := range p.listChildren() {
		sum += readCPUTime(pid)
	}
	return sum
}
