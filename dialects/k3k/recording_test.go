package k3k_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

func expectText(t *testing.T, c *client.Client, name, text string) (found client.Message) {
	t.Helper()
	expect(t, c, name+" with "+text, func(m client.Message) bool {
		found = m
		return m.Name == name && strings.Contains(string(m.Raw), text)
	})
	return found
}

func TestRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(t), t.Context()
		w.Env.Recorder = &dialecttest.Recorder{Host: w.Env.Host}
		w.Open(k3k.New())
		defer w.Close()
		rest := w.rest("ann")
		must(t, rest.Login(ctx, "ann"))
		at, err := rest.Meet(ctx, "../Team: Zoë", "")
		must(t, err)
		join := func(pass client.Pass, err error) *client.Client {
			must(t, err)
			c, err := client.Join(ctx, client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(w), Name: "Gus"}, pass)
			must(t, err)
			return c
		}
		ann := join(rest.Start(ctx, at.Room, ""))
		defer ann.Close()
		expectText(t, ann, "join_success", `"recording":null`)
		must(t, ann.StartRecording(ctx))
		id := expectText(t, ann, "started", "recording_id").RecordingID()
		expectText(t, ann, "joined", "This meeting is being recorded without you") // for Mustang
		must(t, ann.StartRecording(ctx))
		expectError(t, ann, "already_recording")

		gus := join(w.rest("").StartInvited(ctx, at.Invite, "", ""))
		defer gus.Close()
		if got := expectText(t, gus, "join_success", `"state":"recording"`).RecordingID(); got != id {
			t.Errorf("a late joiner got the recording id %q, want %q", got, id)
		}
		must(t, gus.SetConsent(ctx, true))
		expectText(t, ann, "update", `"consents_recording":true`)
		expectText(t, gus, "message_sent", "including you")
		must(t, gus.StopRecording(ctx, id))
		expectError(t, gus, "insufficient_permissions")
		must(t, ann.StopRecording(ctx, bridge.NewUUID().String()))
		expectError(t, ann, "invalid_recording_id")
		must(t, ann.StopRecording(ctx, id))
		expectText(t, gus, "stopped", id)

		assets, err := rest.Assets(ctx, at.Room)
		if err != nil || len(assets) != 1 || assets[0].Filename != "Team Zoë-2000-01-01T000000.mp4" {
			t.Fatalf("assets %v, %v", assets, err)
		}
		var file strings.Builder
		if err := rest.Download(ctx, at.Room, assets[0].ID, &file); err != nil || file.String() != dialecttest.RecordedContent {
			t.Errorf("downloaded %q, %v", file.String(), err)
		}
		must(t, rest.Do(ctx, http.MethodDelete, "/rooms/"+at.Room+"/assets/"+assets[0].ID, nil, nil))
		if rest.Download(ctx, at.Room, assets[0].ID, &file) == nil {
			t.Error("a deleted asset can be downloaded")
		}
	})
}
