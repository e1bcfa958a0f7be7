//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	protocol "github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// An automatic recording is stopped and downloaded through a node that has another directory.
func TestRecorderAcrossNodes(t *testing.T) {
	t.Parallel()
	const full, readOnly = "a key with all rights", "a key that only reads"
	nodes := node.Cluster(t, 2, func(c *config.Config) { c.Recorder.FFmpeg = "" })
	livekit, _ := driver.Lookup("livekit")
	m := newMeeting(t, nodes[0], livekit, livekit)
	m.more, m.room = nodes, "recorded"
	_, err := node.Operator(nodes[0].Admin()).Create(m.ctx, admin.Spec{ID: m.room, Settings: admin.Settings{Settings: bridge.Settings{AutoRecord: true}}})
	m.must(err, "create the room")
	anna, ben := m.enter(livekit, "Anna"), m.enter(livekit, "Ben")
	r := m.awaitRecording(node.Operator(nodes[0].Admin()), recording.Active)
	m.do("Ben hears Anna", func(ctx context.Context) error { return ben.Hears(ctx, anna.Name) })
	m.do("Anna sees Ben", func(ctx context.Context) error {
		_, err := anna.Sees(ctx, ben.Name, bridge.Camera)
		return err
	})

	other := nodes[1]
	if r.Node[:2] == "n1" {
		other = nodes[0]
	}
	other.Reconfigure(t, func(c *config.Config) {
		c.Admin.Keys = []config.AdminKey{{Name: "full", Key: full}, {Name: "reader", Key: readOnly, ReadOnly: true}}
	})
	operator := node.Operator(other.Admin())
	operator.Key = full
	operator.HTTP.Timeout = 0 // a stop syncs the files, which takes seconds on a busy disk
	_, err = operator.ControlRecording(m.ctx, r.ID, recording.Stop)
	m.must(err, "stop")
	r = m.awaitRecording(operator, recording.Complete)

	req, err := http.NewRequestWithContext(m.ctx, http.MethodGet, other.Admin()+"/api/v1/recorder/"+r.ID+"/files/mix.ogg", http.NoBody)
	m.must(err, "create the request")
	req.Header, req.Close = http.Header{"Authorization": {"Bearer " + full}, "Range": {"bytes=1-3"}}, true
	resp, err := http.DefaultClient.Do(req)
	m.must(err, "download")
	defer resp.Body.Close()
	if data, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusPartialContent || string(data) != "ggS" {
		t.Errorf("the range is %q, with status %d", data, resp.StatusCode)
	}
	operator.Key = readOnly
	if refusal, ok := errors.AsType[*ctl.Refusal](operator.DownloadRecording(m.ctx, r.ID, "mix.ogg", io.Discard)); !ok || refusal.Status != http.StatusForbidden {
		t.Errorf("download with a read-only key: %v", refusal)
	}

	// A drain moves the node's recordings to the other node.
	operator.Key = full
	m.must(operator.DeleteRecording(m.ctx, r.ID), "delete")
	started, err := operator.StartRecording(m.ctx, admin.StartRecording{Room: m.room})
	m.must(err, "start")
	r = m.awaitRecording(operator, recording.Active)
	other.Drain(true)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for ; r.Node == started.Node; <-tick.C {
		r = m.awaitRecording(operator, recording.Active)
	}
}

// The dialects' own tests use a recorder that captures nothing.
func TestDialectsDriveTheRecorder(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Recorder.FFmpeg = "" }})
	nkmedia, _ := driver.Lookup("nkmedia")
	m, operator := newMeeting(t, n, nkmedia, nkmedia), node.Operator(n.Admin())
	m.room = "recorded"
	anna := m.enter(nkmedia, "Anna")
	// finish stops the room's only recording when it has some media, checks the main file, and deletes it.
	finish := func(stop func() error) {
		t.Helper()
		m.awaitRecording(operator, recording.Active)
		ben := m.enter(nkmedia, "Ben")
		m.do("Ben hears Anna", func(ctx context.Context) error { return ben.Hears(ctx, anna.Name) })
		m.leaveAndClose(ben)
		m.must(stop(), "stop")
		r, file := m.awaitRecording(operator, recording.Complete), &strings.Builder{}
		m.must(operator.DownloadRecording(m.ctx, r.ID, r.Files[0].Name, file), "download")
		if !strings.HasPrefix(file.String(), "OggS") && !strings.HasPrefix(file.String(), "\x1a\x45\xdf\xa3") {
			t.Errorf("the file of %+v is neither Ogg nor WebM: %.4q", r, file)
		}
		m.must(operator.DeleteRecording(m.ctx, r.ID), "delete")
	}

	act := func(action string) error {
		_, err := anna.Driver.(interface {
			Record(ctx context.Context, action string) (string, error)
		}).Record(m.ctx, action)
		return err
	}
	m.must(errors.Join(act("start"), act("pause"), act("resume")), "recorder_action")
	finish(func() error { return act("stop") })

	token, err := auth.NewAccessToken("devkey", "secret").SetVideoGrant(&auth.VideoGrant{RoomRecord: true}).ToJWT()
	m.must(err, "sign the token")
	ctx, err := twirp.WithHTTPRequestHeaders(m.ctx, http.Header{"Authorization": {"Bearer " + token}, "Connection": {"close"}})
	m.must(err, "set the token")
	egress := protocol.NewEgressProtobufClient(n.URL()+"/livekit", http.DefaultClient)
	info, err := egress.StartEgress(ctx, &protocol.StartEgressRequest{
		RoomName: m.room, Source: &protocol.StartEgressRequest_Template{Template: &protocol.TemplateSource{AudioOnly: true}},
		Outputs: []*protocol.Output{{Config: &protocol.Output_File{File: &protocol.FileOutput{Filepath: "out/{room_name}"}}}},
	})
	m.must(err, "StartEgress")
	finish(func() error {
		_, err := egress.StopEgress(ctx, &protocol.StopEgressRequest{EgressId: info.GetEgressId()})
		return err
	})
}

// awaitRecording waits until the room's only recording has a state.
func (m *meeting) awaitRecording(operator *ctl.Client, state recording.State) admin.MediaRecording {
	m.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for ; ; <-tick.C {
		all, err := operator.Recordings(m.ctx, recording.Filter{Room: bridge.RoomID(m.room)})
		m.must(err, "list the recordings")
		switch {
		case all.Total == 1 && all.Recordings[0].State == state:
			return all.Recordings[0]
		case all.Total > 1, all.Total == 1 && all.Recordings[0].State.Finished():
			m.Fatalf("waiting for one recording that is %s: %+v", state, all)
		}
	}
}
