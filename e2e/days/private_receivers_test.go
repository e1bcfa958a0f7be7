//go:build long && !race

package days

import (
	"fmt"
	"maps"
	"math"
	"math/cmplx"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/dialects/admin"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// receiver is a participant outside the call. Receivers are silent, so all audio is the call's.
type receiver struct {
	name   string
	kinds  string // the counts that grow while the call is in the meeting
	tracks func() []synth.Stats
	events driver.Senses // may be nil
	seen   map[string]synth.Stats
}

func (d *callDay) addReceiver(name, kinds string, tracks func() []synth.Stats, events driver.Senses) {
	d.receivers = append(d.receivers, &receiver{name, kinds, tracks, events, map[string]synth.Stats{}})
}

// count returns the call's audio packets, video frames and talking events that have arrived since the last count.
func (d *callDay) count(r *receiver) map[string]int {
	got := map[string]int{}
	for _, now := range r.tracks() {
		key := fmt.Sprint(now.Stream, now.Kind, now.First)
		old := r.seen[key]
		r.seen[key] = now
		got["audio"] += now.Loud - old.Loud
		for _, p := range d.parties {
			if p.Source() == now.Last.Source {
				got[map[bool]string{false: "camera", true: "screen"}[now.Last.Layer == screenLayer]] += now.Frames - old.Frames
			}
		}
	}
	for name := range d.parties {
		if r.events != nil {
			n, err := r.events.Times(d.ctx, driver.Sight{What: driver.Talks, Who: name})
			must(d.t, err)
			got["talking"] += n - r.seen[name].Packets
			r.seen[name] = synth.Stats{Packets: n}
		}
	}
	maps.DeleteFunc(got, func(_ string, n int) bool { return n == 0 })
	return got
}

// addVisitors adds the meeting view, each other dialect, a caption agent and a user of the federated site.
func (d *callDay) addVisitors(federated *site) {
	const all = "audio camera screen talking"
	add := func(name, kinds string, c driver.Driver) {
		d.addReceiver(name, kinds, c.(driver.TrackLister).Tracks, c)
	}
	for _, dialect := range append(driver.Names("nkmedia", "livekit", "spreed"), "lobby") { // two follow below, and Spreed makes the call
		add(dialect, all, d.join(d.far, dialect, dialect, silence()))
	}
	nk := d.join(d.far, "nkmedia", "nkmedia", silence())
	must(d.t, nk.Publish(d.ctx, bridge.Camera)) // it joins by media
	add("nkmedia", "audio camera screen", nk)
	add("federated", all, d.join(federated, "lobby", "federated", silence()))
	for name, o := range map[string]guest.JoinOptions{
		"livekit":       {},
		"caption agent": {Kind: livekit.ParticipantInfo_AGENT, Grant: func(g *auth.VideoGrant) { g.Agent, g.Hidden = true, true }},
	} {
		g := driver.NewGuest(d.door(), name, o)
		d.t.Cleanup(g.Close)
		must(d.t, g.Join(d.ctx, "team", bridge.NoRole))
		add(name, all, g)
	}
}

func silence() synth.Config { return synth.Config{Level: 127, Voice: [][]byte{{0xf8, 0xff, 0xfe}}} }

func (d *callDay) door() guest.Door {
	return guest.Door{URL: "ws://" + d.far.http + "/livekit", Key: "web", Secret: strings.TrimSpace(d.read("livekit.secret"))}
}

func (d *callDay) addPlayer() {
	key, err := d.operator().CreateStreamKey(d.ctx, admin.StreamKeyRequest{Room: "team", Name: "player", Play: true})
	must(d.t, err)
	devices := synth.NewClient(synth.Config{Sparse: true, FewCodecs: true})
	d.t.Cleanup(devices.Close)
	p, err := devices.Peer()
	must(d.t, err)
	must(d.t, p.Subscribe(1, 1))
	offer, err := p.Offer(d.ctx)
	must(d.t, err)
	_, answer := d.far.request(http.Header{"Content-Type": {"application/sdp"}, "Authorization": {"Bearer " + key.Key}}, http.MethodPost, "/whep/team", offer)
	must(d.t, p.Accept(d.ctx, answer))
	must(d.t, p.WaitConnected(d.ctx))
	d.addReceiver("player", "audio screen", func() []synth.Stats { return slices.Collect(maps.Values(p.Stats())) }, nil)
}

func (d *callDay) addTelephone(sipAddr string) {
	number, err := d.operator().SetDialIn(d.ctx, "team", admin.DialInRequest{})
	must(d.t, err)
	conn, err := net.Dial("udp", sipAddr)
	must(d.t, err)
	rtp, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(d.t, err)
	d.t.Cleanup(func() { rtp.Close() })
	var beeps atomic.Int32
	go func() {
		for packet := make([]byte, 1500); ; {
			n, _, err := rtp.ReadFrom(packet)
			if err != nil {
				return
			}
			if hasBeep(packet[:n]) {
				beeps.Add(1)
			}
		}
	}()
	phone := siptest.NewPhone(d.t, conn, "+49301234567", number.ID)
	phone.Do(200, "INVITE", strings.Replace(siptest.Offer("recvonly"), "audio 9", fmt.Sprint("audio ", rtp.LocalAddr().(*net.UDPAddr).Port), 1))
	phone.Press(number.PIN + "0") // the response to the last key follows the join
	d.addReceiver("telephone", "audio", func() []synth.Stats { return []synth.Stats{{Loud: int(beeps.Load())}} }, nil)
}

// hasBeep distinguishes the parties' beep from prompts, by the signs of a packet's PCMA samples.
func hasBeep(packet []byte) bool {
	var sum complex128
	for i, sample := range packet {
		sum += cmplx.Rect(float64(sample>>7)*2-1, 2*math.Pi*beepHertz*float64(i)/8000)
	}
	return cmplx.Abs(sum) > 85 // a pure tone has about 100
}
