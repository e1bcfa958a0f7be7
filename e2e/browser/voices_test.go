//go:build long && !race

package browser

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
	"dragoman/media"
)

// voicesPage publishes microphones with background noise on one peer connection and plays them on another. The
// last microphone is the quietest, and it is the speaker's.
const voicesPage = `<script>
const context = new AudioContext({ sampleRate: 48000 }), up = new RTCPeerConnection(), down = new RTCPeerConnection();
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
let speaker, heard = [];
const answer = async (pc, sdp) => {
  await pc.setRemoteDescription({ type: "offer", sdp });
  if (pc === up) for (const [i, t] of pc.getTransceivers().entries()) {
    const noise = context.createBuffer(1, 48000, 48000), peak = i < pc.getTransceivers().length - 1 ? 0.01 : 0.002;
    noise.copyToChannel(Float32Array.from({ length: 48000 }, () => peak * (2 * Math.random() - 1)), 0);
    const source = new AudioBufferSourceNode(context, { buffer: noise, loop: true });
    speaker = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
    source.connect(speaker);
    source.start();
    t.direction = "sendonly";
    await t.sender.replaceTrack(speaker.stream.getAudioTracks()[0]);
  }
  await pc.setLocalDescription();
  return pc.localDescription.sdp;
};
const listen = async () => {
  const { track } = down.getReceivers().at(-1);
  await Object.assign(window.player = new Audio(), { srcObject: new MediaStream([track]) }).play();
  const reader = new MediaStreamTrackProcessor({ track, maxBufferSize: 1000 }).readable.getReader();
  (async () => {
    for (;;) {
      const { value } = await reader.read(), samples = new Float32Array(value.numberOfFrames);
      value.copyTo(samples, { planeIndex: 0, format: "f32-planar" });
      heard.push(...samples);
      value.close();
    }
  })();
};
const packets = async () => (await Promise.all(down.getReceivers().map((r) => r.getStats())))
  .map((all) => [...all.values()].find((s) => s.type === "inbound-rtp") ?? {});
const dot = (a, b) => {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i];
  return sum;
};
// record returns the audio that is played next. It waits by the audio clocks, which run slow on a busy host.
const record = async (seconds) => {
  heard = [];
  for (const end = context.currentTime + seconds; context.currentTime < end || heard.length < 48000 * seconds;) await sleep(50);
  return Float32Array.from(heard);
};
// speak plays speech after a silence, and finds the first 40 ms that were heard in the original.
const speak = async (wav) => {
  const buffer = await context.decodeAudioData(Uint8Array.from(atob(wav), (c) => c.charCodeAt(0)).buffer);
  await record(3.5);
  const before = await packets(), silence = await record(1);
  const after = await packets(), noise = Math.sqrt(dot(silence, silence) / silence.length);
  const received = after.map((s, i) => s.packetsReceived - before[i].packetsReceived);
  const source = new AudioBufferSourceNode(context, { buffer });
  source.connect(speaker);
  source.start();
  const played = await record(buffer.duration + 0.7);
  const said = buffer.getChannelData(0), onset = (samples) => samples.findIndex((x) => Math.abs(x) > 0.01);
  const first = played.subarray(onset(played), onset(played) + 1920), energy = dot(first, first);
  let match = 0, at = 0;
  for (let i = 0; i < onset(said) + 24000; i += 2) {
    const part = said.subarray(i, i + 1920), m = dot(first, part) / Math.sqrt(energy * dot(part, part));
    if (m > match) [match, at] = [m, i];
  }
  return {
    noise, match, missing: (at - onset(said)) / 48,
    forwarded: received.filter((n) => n > Math.max(...received) / 2).length,
    lost: (await packets()).reduce((sum, s) => sum + Math.abs(s.packetsLost), 0),
  };
};
</script>`

// voicesRoom is a media engine with voicesPage as its client.
type voicesRoom struct {
	*testing.T
	ctx    context.Context
	tab    *Tab
	engine *media.Engine

	talking, silent atomic.Bool // as detected for any microphone
}

// newVoicesRoom connects a number of microphones. fmtp is added to the Opus parameters of their offer, from which
// DTX is removed.
func newVoicesRoom(t *testing.T, microphones int, fmtp string) *voicesRoom {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	t.Cleanup(cancel)
	cfg := media.Default()
	cfg.UDP, cfg.TCP = "127.0.0.1:0", ""
	engine, err := media.New(cfg)
	check(t, err)
	t.Cleanup(func() { check(t, engine.Close()) })
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, voicesPage) }))
	t.Cleanup(page.Close)
	r := &voicesRoom{T: t, ctx: ctx, tab: chromium.tab(t, "voices"), engine: engine}
	check(t, r.tab.Open(ctx, page.URL))
	up, down := r.newPeer(), r.newPeer()
	for range microphones {
		id := bridge.NewPublicationID()
		check(t, up.Receive(id, bridge.Camera, "audio"), down.Send(id, bridge.SendOptions{NoVideo: true}))
	}
	r.negotiate(up, "up", strings.NewReplacer(";usedtx=1", "", "useinbandfec=1", "useinbandfec=1"+fmtp))
	r.negotiate(down, "down", strings.NewReplacer())
	check(t, r.tab.Wait(ctx, `up.connectionState === "connected" && down.connectionState === "connected"`))
	return r
}

func (r *voicesRoom) newPeer() bridge.Peer {
	r.Helper()
	p, err := r.engine.NewPeer(r.ctx, bridge.PeerConfig{
		ID: bridge.NewPeerID(), Room: "room", Owner: bridge.NewParticipantID(), PeerOptions: bridge.PeerOptions{DetectMute: true},
		Notify: func(e bridge.Event) {
			switch e := e.(type) {
			case bridge.PeerHeard:
				r.talking.Store(e.Talking)
			case bridge.PeerSilence:
				r.silent.Store(e.Silent)
			}
		},
	})
	check(r, err)
	return p
}

func (r *voicesRoom) negotiate(p bridge.Peer, name string, edit *strings.Replacer) {
	r.Helper()
	offer, err := p.Offer(r.ctx)
	check(r, err)
	answer, err := Eval[string](r.ctx, r.tab, fmt.Sprintf("answer(%s, %q)", name, edit.Replace(string(offer))))
	check(r, err)
	check(r, p.Accept(r.ctx, bridge.SDP(answer)))
}

// run evaluates a statement in the page.
func (r *voicesRoom) run(statement string) {
	r.Helper()
	_, err := Eval[bool](r.ctx, r.tab, "(async () => {"+statement+"; return true })()")
	check(r, err)
}

// until waits for the states that the engine detects.
func (r *voicesRoom) until(talking, silent bool) {
	r.Helper()
	for r.talking.Load() != talking || r.silent.Load() != silent {
		r.run("await sleep(50)")
	}
}

// speech returns a text spoken by espeak-ng, as a WAV file in base64.
func speech(t *testing.T, text string) string {
	t.Helper()
	path, err := findProgram("espeak-ng", "espeak-ng")
	check(t, err)
	wav, err := exec.CommandContext(t.Context(), path, "--stdout", text).Output()
	check(t, err)
	return base64.StdEncoding.EncodeToString(wav)
}

// Among 20 open microphones, speech arrives from its start, and the speaker's track is silent before it.
func TestNewSpeakerAmongTwenty(t *testing.T) {
	r := newVoicesRoom(t, 20, "")
	r.run("await listen()")
	for _, text := range []string{"May I add one thing?", "Are there any questions?", "No, thank you."} {
		got, err := Eval[struct {
			Noise, Match, Missing float64
			Forwarded, Lost       int
		}](r.ctx, r.tab, fmt.Sprintf("speak(%q)", speech(t, text)))
		check(t, err)
		t.Logf("%q: %+v", text, got)
		if got.Missing > 20 || got.Match < 0.7 {
			t.Errorf("%q: %.0f ms are missing from the start; the correlation is %.2f", text, got.Missing, got.Match)
		}
		if got.Forwarded != media.Default().MaxSpeakers || got.Noise > 1e-4 || got.Lost != 0 {
			t.Errorf("%q: %d microphones were forwarded, %d packets lost, and the silence has an RMS of %g", text, got.Forwarded, got.Lost, got.Noise)
		}
	}
	if n := r.engine.Stats().Dropped.Malformed; n > 0 {
		t.Errorf("%d packets of the browser were dropped as malformed", n)
	}
}

// Speech and a disabled track are detected if the browser uses DTX, and a pause is not taken for a mute.
func TestDetectionWithDTX(t *testing.T) {
	r := newVoicesRoom(t, 1, ";usedtx=1")
	say := fmt.Sprintf(`const source = new AudioBufferSourceNode(context, {
		buffer: await context.decodeAudioData(Uint8Array.from(atob(%q), (c) => c.charCodeAt(0)).buffer) });
		source.connect(speaker); source.start()`, speech(t, "Are there any questions?"))
	for range 2 {
		r.run(say)
		r.until(true, false)
		r.until(false, false)
		if r.run("await sleep(2500)"); r.silent.Load() {
			t.Error("a pause was reported as a mute")
		}
		r.run("up.getSenders()[0].track.enabled = false")
		r.until(false, true)
		before := r.engine.Stats().PacketsIn
		r.run("await sleep(2000)")
		if n := r.engine.Stats().PacketsIn - before; n > 30 || !r.silent.Load() {
			t.Errorf("%d packets in 2 s of mute; detected as muted: %v", n, r.silent.Load())
		}
		r.run("up.getSenders()[0].track.enabled = true")
		r.until(false, false)
	}
}
