//go:build long && !race

package days

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cluster/livekit/quiet"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

const (
	beepHertz   = 3000
	screenLayer = 3
)

// callDay is the room of the mixed meeting on an imported Spreed site.
type callDay struct {
	*site           // Anna's node
	far       *site // the node of the other participants
	ctx       context.Context
	parties   map[string]driver.Caller
	receivers []*receiver

	beeps      capturetest.Clip
	red        *capturetest.Clip // for a recording, or nil
	isRecorded atomic.Bool       // the parties send decodable video instead of countable frames
}

// Anna calls Ben and shares her screen, in a room with every kind of receiver. They add Cleo, and later join the meeting
// and leave it again.
func TestPrivateCallOnAnImportedSite(t *testing.T) {
	for _, setup := range []string{"one node", "two nodes", "relay"} {
		t.Run(setup, func(t *testing.T) {
			d := startWithReceivers(t, setup)
			anna, ben, cleo := d.addParty(d.site, "Anna"), d.addParty(d.far, "Ben"), d.addParty(d.far, "Cleo")
			d.call("Anna", "Ben")
			d.shareScreen()
			d.expectPrivate("a call of two")

			dora := d.join(d.far, "spreed", "Dora", silence()).(driver.Caller)
			kinds := "audio camera screen"
			if setup == "relay" {
				kinds = "" // she hears only those whom she calls
				d.rerouteByMute()
			}
			d.addReceiver("spreed", kinds, dora.(driver.TrackLister).Tracks, dora)
			must(t, dora.Call(d.ctx, "lobby"))
			d.call("Anna", "Cleo")
			must(t, ben.Hears(d.ctx, "Cleo"))
			d.expectPrivate("a call of three")
			must(t, cleo.Leave(d.ctx))
			must(t, anna.Saw(d.ctx, driver.Sight{What: driver.Left, Who: "Cleo"}))
			d.run("recorder", "start", "team")
			d.awaitNotice(callRecorded)
			d.expectPrivate("during a recording")
			d.run("recorder", "stop", "team")

			must(t, anna.Call(d.ctx, "lobby"))
			d.awaitNotice("Your call is now part of this room's meeting. All participants of the room can hear and see it.")
			d.expectPublic()

			must(t, anna.HangUp(d.ctx)) // the page can only end all calls
			must(t, ben.HangUp(d.ctx))
			d.awaitSilence()
			d.call("Anna", "Ben")
			d.shareScreen()
			d.expectPrivate("after the meeting")
		})
	}
}

func newCallDay(near, far *site) *callDay {
	quiet.SDK()
	t := near.t
	ctx, cancel := context.WithTimeout(t.Context(), 2*testkit.Timeout)
	t.Cleanup(cancel)
	near.createTeamRoom()
	return &callDay{site: near, far: far, ctx: ctx, parties: map[string]driver.Caller{}, beeps: capturetest.Audio(t, beepHertz)}
}

// startWithReceivers adds the remaining dialects, dial-in and a federated site to the site of the guides.
func startWithReceivers(t *testing.T, setup string) *callDay {
	s, federated, sipAddr := installByGuides(t), installByGuides(t), vacant.Addr(t)
	federated.configure(`load: {cores: -1}`)
	federated.start().createTeamRoom()
	s.addDialects(`dialects: [{name: asn}, {name: k3k}, {name: nkmedia, user_file: ` + s.file("users") + `}]`)
	s.shell(`echo 'of nkmedia' | dragoman user add nkmedia`)
	s.configure(`{load: {cores: -1}, whip: {enabled: true}, livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]}`,
		federated.http, federated.file("livekit.secret"))
	if setup == "relay" {
		s.shell(`sed -i -E 's/^( *)type: Room/&\n\1peers: relay/' dragoman.yaml`)
	}
	far, start := s, func() { s.start() }
	if setup == "two nodes" {
		c := s.importedCluster("near", "far")
		s, far, start = c.nodes[0].site, c.nodes[1].site, func() { c.start() }
	}
	far.configure(`sip: {listen: %q, address: 127.0.0.1, trunks: [{name: provider, addresses: [127.0.0.1]}]}`, sipAddr)
	start()
	d := newCallDay(s, far)
	d.addVisitors(federated)
	d.addPlayer()
	d.addTelephone(sipAddr)
	return d
}

func (d *callDay) operator() *ctl.Client {
	return &ctl.Client{Base: "http://" + d.admin, Key: bridge.Secret(strings.TrimSpace(d.read("admin.key")))}
}

func (d *callDay) join(at *site, dialect, name string, media synth.Config) driver.Driver {
	d.t.Helper()
	media.FewCodecs, media.FPS, media.Bitrate = true, 5, 30_000
	if d.red != nil {
		media.FPS = int(time.Second / capturetest.VideoInterval)
	}
	o := driver.Options{Addr: at.http, Path: "/" + dialect, Name: name, Media: media}
	o.Secrets = map[bridge.Role]string{bridge.Speaker: strings.TrimSpace(d.read("team.password"))}
	kind, _ := driver.Lookup(dialect)
	c := kind.New(o)
	d.t.Cleanup(sync.OnceFunc(c.Close))
	if err := c.Join(d.ctx, "team", bridge.Speaker); err != nil {
		d.t.Fatalf("%s cannot join: %v", name, err)
	}
	return c
}

// Audio implements synth.RealMedia.
func (d *callDay) Audio(at time.Duration) []byte { return d.beeps.At(at) }

// Video implements synth.RealMedia.
func (d *callDay) Video(_ int, at time.Duration) []byte {
	if !d.isRecorded.Load() {
		return nil
	}
	return d.red.At(at)
}

func (d *callDay) addParty(at *site, name string) driver.Caller {
	c := d.join(at, "spreed", name, synth.Config{Real: d}).(driver.Caller)
	must(d.t, c.Publish(d.ctx, bridge.Camera))
	d.parties[name] = c
	return c
}

func (d *callDay) call(caller, callee string) {
	d.t.Helper()
	must(d.t, d.parties[caller].Call(d.ctx, callee))
	must(d.t, d.parties[callee].Hears(d.ctx, caller))
	_, err := d.parties[caller].Sees(d.ctx, callee, bridge.Camera)
	must(d.t, err)
}

func (d *callDay) shareScreen() { must(d.t, d.parties["Anna"].Publish(d.ctx, bridge.Screen)) }

// rerouteByMute lets a visitor mute Ben, which ends his direct call. The next call passes through the server.
func (d *callDay) rerouteByMute() {
	room, err := d.operator().Room(d.ctx, "team")
	must(d.t, err)
	visitor := d.browser("Vic", "198.51.100.7")
	visitor.is(inside, visitor.join("team", d.link("team", "--moderator")))
	visitor.do("mute", fields{"target": room.Participants[slices.IndexFunc(room.Participants, func(p admin.Participant) bool { return p.Name == "Ben" })].ID})
	eventually(d.t, "the direct call has ended", func() bool {
		return len(d.parties["Anna"].(driver.TrackLister).Tracks())+len(d.parties["Ben"].(driver.TrackLister).Tracks()) == 0
	})
	d.call("Anna", "Ben")
	d.shareScreen()
	d.expectPrivate("after a visitor's mute")
}

func (d *callDay) awaitNotice(text string) {
	d.t.Helper()
	for _, name := range []string{"Anna", "Ben"} {
		must(d.t, d.parties[name].Saw(d.ctx, driver.Sight{What: driver.Whispered, Text: text}))
	}
}

// awaitSilence waits for the last packets of ended calls.
func (d *callDay) awaitSilence() {
	last := time.Now()
	eventually(d.t, "the receivers get nothing", func() bool {
		for _, r := range d.receivers {
			if len(d.count(r)) > 0 {
				last = time.Now()
			}
		}
		return time.Since(last) > 2*time.Second
	})
}

// expectPrivate checks that Ben receives Anna's media, and that no receiver has got any since its last count.
func (d *callDay) expectPrivate(step string) {
	d.t.Helper()
	for _, source := range []bridge.Source{bridge.Camera, bridge.Screen} {
		_, err := d.parties["Ben"].Sees(d.ctx, "Anna", source)
		must(d.t, err)
	}
	<-time.After(4 * time.Second) // the period of the measurement
	must(d.t, d.parties["Ben"].Hears(d.ctx, "Anna"))
	for _, r := range d.receivers {
		if got := d.count(r); len(got) > 0 {
			d.t.Errorf("%s: %s has received %v", step, r.name, got)
		}
	}
	if d.t.Failed() {
		d.t.FailNow()
	}
}

// expectPublic also proves that each receiver's counts work.
func (d *callDay) expectPublic() {
	for _, r := range d.receivers {
		total := map[string]int{}
		for kind := range strings.FieldsSeq(r.kinds) {
			eventually(d.t, r.name+" receives the call's "+kind, func() bool {
				for kind, n := range d.count(r) {
					total[kind] += n
				}
				return total[kind] > 0
			})
		}
		d.t.Logf("in the meeting: %s has received %v", r.name, total)
	}
	_, err := d.receivers[0].events.Sees(d.ctx, "Ben", bridge.Camera)
	must(d.t, err)
}

// An application records Anna's microphone in a private call. The operator then records the room.
func TestRecordingOfAPrivateCall(t *testing.T) {
	t.Run("one node", func(t *testing.T) {
		s := installByGuides(t).start()
		newCallDay(s, s).recordPrivateCall()
	})
	t.Run("two nodes", func(t *testing.T) {
		c := installByGuides(t).importedCluster("near", "far").start()
		newCallDay(c.nodes[0].site, c.nodes[1].site).recordPrivateCall()
	})
}

func (d *callDay) recordPrivateCall() {
	t, s := d.t, d.site
	d.red = new(capturetest.Video(t, "VP8", "red", 320, 180))
	anna, ben := d.addParty(s, "Anna"), d.addParty(d.far, "Ben")
	d.call("Anna", "Ben")
	d.isRecorded.Store(true)

	door := d.door()
	door.URL = "ws://" + s.http + "/livekit" // the node that records has the files
	list, err := lksdk.NewRoomServiceClient(door.URL, door.Key, door.Secret).ListParticipants(d.ctx, &livekit.ListParticipantsRequest{Room: "team"})
	must(t, err)
	tracks := list.Participants[0].Tracks
	microphone := tracks[slices.IndexFunc(tracks, func(x *livekit.TrackInfo) bool { return x.Type == livekit.TrackType_AUDIO })]
	_, err = lksdk.NewEgressClient(door.URL, door.Key, door.Secret).StartTrackEgress(d.ctx, &livekit.TrackEgressRequest{
		RoomName: "team", TrackId: microphone.Sid, Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{Filepath: "anna.ogg"}},
	})
	must(t, err)
	d.finishRecording()

	s.run("recorder", "start", "team")
	file := d.finishRecording(anna, ben)
	for _, x := range []int{20, 660} {
		if color := capturetest.ColorAt(capturetest.Frame(t, file, 4*time.Second, 1280, 720), x, 200); color != "red" && color != "white" { // the clip flashes
			t.Errorf("the tile at %d is %s", x, color)
		}
	}
}

// finishRecording stops the newest recording, checks its audio, and returns its file.
func (d *callDay) finishRecording(leavers ...driver.Driver) string {
	var r admin.MediaRecording
	await := func(state recording.State) {
		for deadline := time.Now().Add(15 * time.Minute); r.State != state; <-time.After(time.Second) { // FFmpeg gets only idle CPU time
			if r.State == "failed" || time.Now().After(deadline) {
				d.t.Fatalf("the recording is not %s: %+v", state, r)
			}
			list, err := d.operator().Recordings(d.t.Context(), recording.Filter{})
			must(d.t, err)
			r = list.Recordings[0]
		}
	}
	await("active")
	const length = 6 * time.Second
	<-time.After(length)
	d.run("recorder", "stop", "team")
	for _, c := range leavers {
		must(d.t, c.Leave(d.t.Context()))
	}
	await("complete")
	file, err := os.Create(d.file(r.ID))
	must(d.t, err)
	defer file.Close()
	must(d.t, d.operator().DownloadRecording(d.t.Context(), r.ID, r.Files[0].Name, file))
	if len(capturetest.Beeps(d.t, file.Name(), beepHertz, 0, length)) == 0 {
		d.t.Errorf("%s lacks the call's audio", r.Files[0].Name)
	}
	return file.Name()
}

// A call beside a visitor is tapped, learned and replayed, as docs/transcripts.md describes.
func TestTranscriptOfAManualCall(t *testing.T) {
	for _, c := range []struct {
		name, recorder string
		callees        []string
	}{
		{"private", node.Binary(t), []string{"Ben"}},
		{"joins the meeting", node.Binary(t), []string{"Ben", "Vic"}},
		{"previous release", previousBinary(t), []string{"Ben"}},
		{"two calls on the previous release", previousBinary(t), []string{"Vic"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := installByGuides(t)
			s.binary = c.recorder
			commands := s.guideBlocks("transcripts.md", "Record and replay a meeting", "sh")
			newCallDay(s.start(), s).tapCalls(commands[0], c.callees)
			s.shell(commands[1])
			s.stop()
			s.binary = node.Binary(t)
			s.start().shell(commands[2])
		})
	}
}

// tapCalls lets Anna call the callees. If she does not call Ben, he calls the visitor.
func (d *callDay) tapCalls(command string, callees []string) {
	t := d.t
	tap := node.LaunchWithLog(t, d.shellCommand(command), d.file("tap.log"))
	tap.Await("the tap runs", func() bool { return strings.Contains(d.read("tap.log"), "recording room") })
	visitor := d.join(d.site, "lobby", "Vic", synth.Config{})
	must(t, visitor.Publish(d.ctx, bridge.Camera))
	anna, ben := d.addParty(d.site, "Anna"), d.addParty(d.site, "Ben")
	call := func(caller driver.Caller, callee string) {
		must(t, caller.Call(d.ctx, callee))
		must(t, caller.Hears(d.ctx, callee))
		<-time.After(3 * time.Second) // for the delayed notices, and the tap's check of the media
	}
	for _, callee := range callees {
		call(anna, callee)
	}
	if !slices.Contains(callees, "Ben") {
		call(ben, "Vic")
	}
	must(t, anna.Say(d.ctx, "", "Bye"))
	must(t, ben.Saw(d.ctx, driver.Sight{What: driver.Said, Text: "Bye"}))
	for _, c := range []driver.Driver{anna, ben, visitor} {
		must(t, c.Leave(d.ctx))
	}
	must(t, tap.Wait())
}
