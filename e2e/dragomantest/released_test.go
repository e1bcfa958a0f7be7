//go:build !race || long

package dragomantest_test

import (
	"regexp"
	"slices"
	"testing"

	dt "dragoman/e2e/dragomantest"
	"dragoman/e2e/testkit/api"
)

var released = map[string]any{
	"Start": dt.Start, "Protocols": dt.Protocols, "WaitForMedia": dt.WaitForMedia,
	"Options": new(dt.Options), "Node": new(dt.Node), "Room": new(dt.Room), "User": new(dt.User), "Client": new(dt.Client),
	"Features": new(dt.Features), "Event": new(dt.Event), "Kind": new(dt.Kind), "Protocol": new(dt.Protocol),
	"ReplayOptions": new(dt.ReplayOptions), "LoadOptions": new(dt.LoadOptions), "LoadResult": new(dt.LoadResult),
	"Timing": new(dt.Timing), "Measure": new(dt.Measure),
	"Ahoy": dt.Ahoy, "ASN": dt.ASN, "K3K": dt.K3K, "LiveKit": dt.LiveKit, "NkMedia": dt.NkMedia, "Spreed": dt.Spreed, "MeetingView": dt.MeetingView,
	"Joined": dt.Joined, "Left": dt.Left, "Said": dt.Said, "SaidPrivately": dt.SaidPrivately, "Captioned": dt.Captioned, "Muted": dt.Muted,
	"Unmuted": dt.Unmuted, "Talked": dt.Talked, "ScreenStarted": dt.ScreenStarted, "ScreenStopped": dt.ScreenStopped, "Locked": dt.Locked,
	"Kicked": dt.Kicked, "Disconnected": dt.Disconnected,
	"TimeToJoin": dt.TimeToJoin, "TimeToFirstMedia": dt.TimeToFirstMedia, "TimeToResponse": dt.TimeToResponse,
}

// Every released signature, constant, field and method is unchanged, and uses no type of a package that may change. Add a
// line to released.txt when more is released; never change one.
func TestReleasedAPI(t *testing.T) {
	have := api.Describe(released)
	api.Check(t, "testdata/released.txt", have)
	qualifier := regexp.MustCompile(`[ (*\]](\w+)\.`)
	for _, line := range have {
		for _, match := range qualifier.FindAllStringSubmatch(line, -1) {
			if !slices.Contains([]string{"dragomantest", "slog", "testing", "time"}, match[1]) {
				t.Errorf("%s exposes package %s", line, match[1])
			}
		}
	}
}
