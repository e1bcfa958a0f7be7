package livekit_test

import (
	"path/filepath"
	"testing"

	"github.com/livekit/protocol/auth"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// protobufWorld encodes the messages of a transcript as LiveKit's clients do.
type protobufWorld struct {
	*dialecttest.World
	lkproto.Codec
}

// TestTranscripts plays testdata. The secrets a, b, hidden and api are access tokens for the room r.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	if len(files) == 0 {
		t.Fatal("no transcripts", err)
	}
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			s, err := transcript.Load(name)
			if err != nil {
				t.Fatal(err)
			}
			inBubble(t, func(w *world) {
				tokens := map[string]string{
					"a": token(w.T, "a"), "b": token(w.T, "b"),
					"hidden": token(w.T, "hidden", func(g *auth.VideoGrant) { g.Hidden = true }),
					"api":    token(w.T, "api", func(g *auth.VideoGrant) { g.RoomAdmin, g.RoomList, g.RoomCreate = true, true, true }),
				}
				if err := replay.Try(w.T.Context(), s, protobufWorld{World: w.World}, replay.Options{Values: tokens, Pace: true}).Failure(); err != nil {
					w.T.Error(err)
				}
			})
		})
	}
}
