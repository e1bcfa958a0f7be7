//go:build long && !race

package browser

import (
	"fmt"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// stereoAndSilence joins twice. One client publishes a tone on the left channel. The other one, which has two peer
// connections, publishes a silent microphone with the default options.
const stereoAndSilence = `(async (url, musicToken, quietToken) => {
	const { AudioPresets, Room, Track } = LivekitClient, source = Track.Source.Microphone;
	const context = new AudioContext(), music = new Room(), quiet = new Room({ singlePeerConnection: false });
	const trackOf = (generator, channelCount) => {
		const out = new MediaStreamAudioDestinationNode(context, { channelCount });
		generator.connect(new ChannelMergerNode(context, { numberOfInputs: channelCount })).connect(out);
		generator.start();
		const [track] = out.stream.getTracks();
		track.getSettings = () => ({ channelCount }); // Chromium always reports two channels
		return track;
	};
	const subscribed = Promise.all([quiet, music].map((room) => new Promise((resolve) => room.once("trackSubscribed", resolve))));
	await Promise.all([music.connect(url, musicToken), quiet.connect(url, quietToken)]);
	const stereo = await music.localParticipant.publishTrack(trackOf(new OscillatorNode(context), 2), {
		source, forceStereo: true, dtx: false, red: false, audioPreset: AudioPresets.musicHighQualityStereo,
	});
	const microphone = await quiet.localParticipant.publishTrack(trackOf(new ConstantSourceNode(context, { offset: 0 }), 1), { source });
	const [tone, silence] = await subscribed;
	tone.attach(); // Chromium decodes only tracks that an element plays
	const splitter = context.createMediaStreamSource(new MediaStream([tone.mediaStreamTrack])).connect(context.createChannelSplitter(2));
	const channels = [0, 1].map((i) => splitter.connect(context.createAnalyser(), i));
	const rms = (analyser) => {
		const samples = new Float32Array(analyser.fftSize);
		analyser.getFloatTimeDomainData(samples);
		return Math.hypot(...samples) / Math.sqrt(samples.length);
	};
	const stat = async (end, type) => [...(await end.getStats()).values()].find((s) => s.type === type) ?? {};
	window.measure = async () => {
		await new Promise((resolve) => setTimeout(resolve, 2000));
		return {
			left: rms(channels[0]), right: rms(channels[1]), seconds: performance.now() / 1000,
			sent: (await stat(microphone.track.sender, "outbound-rtp")).packetsSent,
			received: (await stat(silence.receiver, "inbound-rtp")).packetsReceived,
			toneBytes: (await stat(stereo.track.sender, "outbound-rtp")).bytesSent,
		};
	};
})(%q, %q, %q)`

// TestLiveKitStereoAndSilence checks that livekit-client's stereo is sent without RED and arrives as stereo, and
// that silence is sent with DTX.
func TestLiveKitStereoAndSilence(t *testing.T) {
	d := liveKitEndpoint(node.Start(t, node.Options{}).Ports().HTTP)
	music, musicErr := d.Token("meeting", "music", lkguest.JoinOptions{})
	quiet, quietErr := d.Token("meeting", "quiet", lkguest.JoinOptions{})
	check(t, musicErr, quietErr)
	page := openLKClient(t, serve(t), "Lara").guest
	page.run(fmt.Sprintf(stereoAndSilence, d.URL, music, quiet))

	type sample struct{ Left, Right, Seconds, Sent, Received, ToneBytes float64 }
	before, after := eval[sample](page, "measure()"), eval[sample](page, "measure()")
	seconds := after.Seconds - before.Seconds
	sent, received := (after.Sent-before.Sent)/seconds, (after.Received-before.Received)/seconds
	kbps := (after.ToneBytes - before.ToneBytes) * 8 / 1000 / seconds
	t.Logf("tone: %.3f left, %.3f right, %.0f kbit/s; silence: %.1f packets a second sent, %.1f received", after.Left, after.Right, kbps, sent, received)
	if after.Left < 0.2 || after.Right > after.Left/20 {
		t.Error("the tone is not on the left channel only")
	}
	if kbps > 150 {
		t.Error("the tone exceeds its 128 kbit/s")
	}
	if received == 0 || max(sent, received) > 8 {
		t.Error("silence does not take about 5 packets a second")
	}
}
