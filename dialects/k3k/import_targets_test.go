package k3k

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func exportedTarget(n int, key string) jsonObject {
	return jsonObject{
		"id": fmt.Sprintf("00000000-0000-4000-8000-00000000005%d", n), "name": "Channel", "kind": "custom", "streaming_key": key,
		"streaming_endpoint": "rtmp://live.example.org/app", "public_url": "https://live.example.org/",
	}
}

func (s *importSite) hasKeys(want string) {
	s.Helper()
	all, err := s.db.StreamingTargets().OfRoom(s.Context(), importedRoom)
	s.check(err)
	var keys []string
	for _, t := range all {
		keys = append(keys, string(t.Key))
	}
	if got := strings.Join(keys, " "); got != want {
		s.Errorf("the targets have the keys %q, want %q", got, want)
	}
}

func TestImportStreamingTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newImportSite(t, "") // cmd/dragoman tests the import from a database
		defer s.db.Close()
		s.event["streaming_targets"] = []jsonObject{exportedTarget(1, "one"), exportedTarget(2, "two")}
		refuse := func(context.Context, bridge.Secret) error { return bridge.Errorf(bridge.Forbidden, "not allowed") }
		if done := s.run(ImportOptions{DryRun: true, CheckDestination: refuse}); fmt.Sprint(done.RefusedHosts) != "[rtmp://live.example.org: not allowed]" {
			s.Errorf("refused hosts: %q", done.RefusedHosts)
		}
		s.hasKeys("")
		if done := s.repeat(); done.Targets != 2 {
			s.Errorf("created %d targets", done.Targets)
		}
		s.hasKeys("one two")

		s.event["streaming_targets"] = []jsonObject{exportedTarget(2, "new")} // a list may be incomplete
		s.expect(s.repeat(), "")
		s.hasKeys("one new")

		_, err := s.db.StreamingTargets().Change(s.Context(), importedRoom, func(all []persist.StreamingTarget) ([]persist.StreamingTarget, error) {
			all[0].Key = "local"
			return all[:1], nil
		})
		s.check(err)
		s.event["streaming_targets"] = []jsonObject{exportedTarget(1, "one"), exportedTarget(2, "new")}
		s.expect(s.repeat(), "Dragoman's settings", deletedLocally)
		s.hasKeys("local")
		s.run(ImportOptions{Overwrite: true})
		s.hasKeys("one new")
	})
}
