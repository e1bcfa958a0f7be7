// Package media is the released API for replaying transcripts with real media. It is separate from package transcript
// because it links a WebRTC stack.
package media

import (
	"context"

	"dragoman/dialects/asn"
	"dragoman/dialects/transcript/ber"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/e2e/stage"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/replay"
)

// Try is [transcript.Try] with a synthetic camera and microphone for each client. Where a recording has negotiated
// media, peer connections must connect and packets must arrive. The default of o.Codecs is Codecs(s.Dialect).
func Try(ctx context.Context, s *transcript.Script, w transcript.World, o transcript.Options) *transcript.Report {
	if o.Codecs == nil {
		o.Codecs = Codecs(s.Dialect)
	}
	if o.Framer == nil && s.Dialect == transcript.Meeting {
		o.Framer = asn.Framer()
	}
	return replay.WithRoomType(o, func(o transcript.Options) *transcript.Report {
		clients := stage.New(w)
		report := transcript.Try(ctx, s, clients, o)
		if err := clients.Close(); report.Err == nil {
			report.Err = err
		}
		return report
	})
}

// Codecs returns the codecs of a dialect's binary messages.
func Codecs(dialect string) map[string]transcript.Codec {
	switch dialect {
	case transcript.Meeting:
		return map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}, "ber": ber.New()}
	case "livekit":
		return map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}}
	}
	return map[string]transcript.Codec{"ber": ber.New()}
}

// LiveKitSigner returns the value of Options.Sign for a LiveKit API key.
func LiveKitSigner(key, secret string) func(claims map[string]any) (string, error) {
	return lkproto.Signer(key, secret)
}
