//go:build long && !race

package whip

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"

	"dragoman/e2e/node"
)

// playH264 plays the room with one profile. Its channel has the received frames in Annex B format.
func playH264(t *testing.T, n *node.Node, profile string) <-chan []byte {
	t.Helper()
	var engine webrtc.MediaEngine
	check(t, engine.RegisterCodec(webrtc.RTPCodecParameters{PayloadType: 102, RTPCodecCapability: webrtc.RTPCodecCapability{
		MimeType: webrtc.MimeTypeH264, ClockRate: 90000, SDPFmtpLine: "packetization-mode=1;profile-level-id=" + profile,
	}}, webrtc.RTPCodecTypeVideo))
	var settings webrtc.SettingEngine
	settings.SetIncludeLoopbackCandidate(true)
	pc := must(webrtc.NewAPI(webrtc.WithMediaEngine(&engine), webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{}))(t)
	t.Cleanup(func() { _ = pc.GracefulClose() })
	must(pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}))(t)
	frames := make(chan []byte, 1000)
	pc.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { readFrames(track, frames) })
	offer := must(pc.CreateOffer(nil))(t)
	check(t, pc.SetLocalDescription(offer))
	_, answer := post(t, 201, n.URL()+"/whep/demo", "", offer.SDP)
	check(t, pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
	return frames
}

// readFrames reads a track until it ends or the channel is full.
func readFrames(track *webrtc.TrackRemote, frames chan<- []byte) {
	var depacketizer codecs.H264Packet
	var frame []byte
	for len(frames) < cap(frames) {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		data, _ := depacketizer.Unmarshal(p.Payload) // padding has no data
		if frame = append(frame, data...); p.Marker {
			frames <- frame
			frame = nil
		}
	}
}

// collectFrames returns the next n frames.
func collectFrames(t *testing.T, frames <-chan []byte, n int) (all [][]byte) {
	t.Helper()
	for deadline := time.After(time.Minute); len(all) < n; {
		select {
		case frame := <-frames:
			all = append(all, frame)
		case <-deadline:
			t.Fatalf("%d of %d frames have arrived", len(all), n)
		}
	}
	return all
}

const encodeH264 = "-c:v libx264 -pix_fmt yuv420p -tune zerolatency -bf 0 -g 10 -threads 1 "

// writeBareStream writes a stream that has its parameter sets once. FFmpeg's WHIP output adds the first frame's sets to
// each IDR frame, so that frame has other IDs and another size than the rest.
func writeBareStream(t *testing.T) (file string) {
	t.Helper()
	encode := func(source, options string) []byte {
		args := strings.Fields("-v error -f lavfi -i testsrc=r=10:" + source + " " + encodeH264 + options + " -f h264 -")
		return must(exec.CommandContext(t.Context(), "ffmpeg", args...).Output())(t)
	}
	first, rest := encode("s=64x64:d=1", ""), encode("s=96x96:d=120", "-x264-params sps-id=1")
	sets, frames, _ := bytes.Cut(rest, []byte{0, 0, 1, 6}) // an SEI follows the first sets
	if !bytes.Contains(frames, sets) {
		t.Fatal("cannot find the repeated sets")
	}
	file = filepath.Join(t.TempDir(), "bare.nut")
	mux := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "h264", "-i", "-", "-c", "copy", "-bsf:v", "setts=ts=N/10/TB", file)
	mux.Stdin = bytes.NewReader(slices.Concat(first, sets, []byte{0, 0, 1, 6}, bytes.ReplaceAll(frames, sets, nil)))
	check(t, mux.Run())
	return file
}

func TestLatePlayerDecodesH264(t *testing.T) {
	const camera = "-f lavfi -i testsrc=s=96x96:r=10 "
	for name, c := range map[string]struct{ video, profile string }{
		"sets are sent once":   {"-i " + writeBareStream(t) + " -c:v copy", "64001f"},
		"constrained baseline": {camera + encodeH264 + "-profile:v baseline", "42e01f"},
		"intra refresh":        {camera + encodeH264 + "-profile:v main -intra-refresh 1", "4d001f"},
	} {
		t.Run(name, func(t *testing.T) {
			n := node.Start(t, node.Options{})
			first := playH264(t, n, "64001f")
			start(t, "ffmpeg", "-v error -re -f lavfi -i sine=r=48000 -re "+c.video+" -c:a libopus -ac 2 -f whip "+n.URL()+"/whip/demo")
			collectFrames(t, first, 50) // until the first key frame has left the cache
			stream := bytes.Join(collectFrames(t, playH264(t, n, c.profile), 60), nil)
			file := filepath.Join(t.TempDir(), "late.h264")
			check(t, os.WriteFile(file, stream, 0o600))
			if out := start(t, "ffmpeg", "-i "+file+" "+showFrames).await(t, 30, "s:96x96"); strings.Contains(out, "non-existing") {
				t.Error(out)
			}
		})
	}
}
