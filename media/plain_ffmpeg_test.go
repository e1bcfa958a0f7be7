//go:build long

package media_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/sdp"
)

// FFmpeg is an independent implementation of RTP, SDES and the codecs.
func TestFFmpegIsHeardByAPhone(t *testing.T) {
	const key = "MTIzNDU2Nzg5MDEyMzQ1Njc4OTAxMjM0NTY3ODkw"
	for name, c := range map[string]struct{ media, scheme, args string }{
		"PCMU of 30 ms": {"RTP/AVP 0", "rtp", "-af aresample=8000,asetnsamples=240 -c:a pcm_mulaw"},
		"G.722 with SHA1_32": {
			"RTP/SAVP 9\na=crypto:1 AES_CM_128_HMAC_SHA1_32 inline:" + key, "srtp",
			"-ar 16000 -c:a g722 -srtp_out_suite SRTP_AES128_CM_HMAC_SHA1_32 -srtp_out_params " + key,
		},
		"Opus with SRTP": {
			"RTP/SAVP 97\na=rtpmap:97 opus/48000/2\na=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + key, "srtp",
			"-c:a libopus -payload_type 97 -srtp_out_suite AES_CM_128_HMAC_SHA1_80 -srtp_out_params " + key,
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, e, o := testContext(t), newEngine(t), plainOptions()
			o.Plain.SRTP = bridge.AllowSRTP
			source, id := newSide(t, e, bridge.NewParticipantID(), o), bridge.NewPublicationID()
			must(t, source.Receive(id, bridge.Camera))
			answer, err := source.Answer(ctx, bridge.SDP("v=0\nm=audio 9 "+c.media+"\na=sendonly\n"))
			must(t, err)
			lines, err := sdp.ParsePlain(string(answer))
			must(t, err)
			rtpPort, err := vacant.Port()
			must(t, err)
			rtcpPort, err := vacant.Port()
			must(t, err)
			url := fmt.Sprintf("%s://127.0.0.1:%d?rtcpport=%[2]d&localaddr=127.0.0.1&localrtpport=%d&localrtcpport=%d", c.scheme, lines[0].Port, rtpPort, rtcpPort)
			cmd := exec.CommandContext(ctx, "ffmpeg", strings.Fields("-v error -re -f lavfi -i sine=1000:r=48000,volume=2 "+c.args+" -f rtp "+url)...)
			cmd.Stderr = os.Stderr
			must(t, cmd.Start())
			defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()

			p := dial(t, e, plainOptions())
			must(t, p.Send(id, bridge.SendOptions{}))
			p.speak(400)
			p.awaitTones(ctx, map[float64]bool{400: false, 1000: true})
			source.awaitEvent(ctx, bridge.PeerHeard{Pub: id, Talking: true})
		})
	}
}
