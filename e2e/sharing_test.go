//go:build !race || long

package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/recording"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// readNotice waits for a chat line, and returns what follows its prefix.
func (m *meeting) readNotice(p driver.Member, prefix string) (rest string) {
	m.Helper()
	m.do(p.Name+" reads "+prefix, func(ctx context.Context) (err error) {
		rest, err = p.Driver.(driver.Reader).Read(ctx, prefix)
		return err
	})
	return rest
}

func (m *meeting) fetch(status int, method, address string, header http.Header) (body string, cookies []*http.Cookie) {
	m.Helper()
	req, err := http.NewRequestWithContext(m.ctx, method, address, http.NoBody)
	m.must(err, "create the request")
	req.Header, req.Close = header, true
	resp, err := http.DefaultClient.Do(req)
	m.must(err, "send the request")
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		m.Fatalf("%s %s: %d %.200q, %v; want %d", method, address, resp.StatusCode, data, err, status)
	}
	return string(data), resp.Cookies()
}

// The link from the start of a recording works after the meeting, also on a node that has another directory.
func TestRecordingIsDelivered(t *testing.T) {
	t.Parallel()
	const adminKey = "a key with all rights"
	events := make(chan string, 10)
	hooks := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data admin.MediaRecording
		if e := (notify.Event{Data: &data}); json.NewDecoder(r.Body).Decode(&e) == nil && strings.HasPrefix(e.Type, "recording_") {
			events <- e.Room + " " + e.Type + " " + data.ID
		}
	}))
	t.Cleanup(hooks.Close)
	nodes := node.Cluster(t, 2, func(c *config.Config) {
		c.Recorder.FFmpeg, c.Webhooks = "", []notify.Webhook{{URL: hooks.URL, Secret: notify.NewSecret()}}
	})
	nodes[1].Reconfigure(t, func(c *config.Config) { c.Admin.Keys = []config.AdminKey{{Name: "full", Key: adminKey}} })
	operator := node.Operator(nodes[1].Admin())
	operator.Key, operator.HTTP.Timeout = adminKey, 0
	expectWebhook := func(m *meeting, want string) {
		m.do("wait for "+want, func(ctx context.Context) error {
			select {
			case got := <-events:
				if got != want {
					t.Errorf("webhook %q, want %q", got, want)
				}
			case <-ctx.Done():
			}
			return ctx.Err()
		})
	}
	var m *meeting
	for _, name := range []string{"k3k", "nkmedia"} {
		d, _ := driver.Lookup(name)
		m = newMeeting(t, nodes[0], d, d)
		m.room = name
		anna := m.enter(d, "Anna")
		_, err := anna.Driver.(interface {
			Record(ctx context.Context, action string) (string, error)
		}).Record(m.ctx, "start")
		m.must(err, "start")
		link, err := url.Parse(m.readNotice(anna, "Save this link to watch your recording later: "))
		m.must(err, "parse the link")
		m.awaitRecording(operator, recording.Active)
		m.must(anna.Say(m.ctx, "", "/consent yes"), "consent")
		ben := m.enter(d, "Ben")
		m.do("Ben hears Anna", func(ctx context.Context) error { return ben.Hears(ctx, anna.Name) })
		m.flushEvents(anna, ben)
		m.must(operator.Do(m.ctx, http.MethodDelete, "/api/v1/rooms/"+name, nil, nil), "close the room")
		r := m.awaitRecording(operator, recording.Complete)
		expectWebhook(m, name+" recording_ready "+r.ID)

		key := strings.TrimPrefix(link.Fragment, "key=")
		header := http.Header{"Authorization": {"Bearer " + key}, "Range": {"bytes=1-3"}}
		for _, n := range nodes {
			m.fetch(http.StatusOK, "GET", n.URL()+link.Path, nil)
			m.fetch(http.StatusPartialContent, "GET", n.URL()+link.Path+"media", header)
			if body, _ := m.fetch(http.StatusOK, "GET", n.URL()+link.Path+"recording.json", header); !strings.Contains(body, `"name":"Anna","text":"mark 1"`) {
				t.Errorf("the timeline lacks Anna's message: %s", body)
			}
		}
		m.must(operator.RevokeRecordingLink(m.ctx, r.ID, key), "revoke")
		m.fetch(http.StatusForbidden, "GET", nodes[0].URL()+link.Path+"media", header)

		files := nodes[1].Admin() + "/api/v1/recorder/" + r.ID + "/files/"
		_, cookies := m.fetch(http.StatusNoContent, "POST", files+r.Files[0].Name+"/download", http.Header{"Authorization": {"Bearer " + adminKey}, "Content-Type": {"application/json"}})
		header = http.Header{"Cookie": {cookies[0].Name + "=" + cookies[0].Value}}
		m.fetch(http.StatusOK, "GET", files+r.Files[0].Name+"/download", header)
		m.fetch(http.StatusUnauthorized, "GET", files+r.Files[0].Name+"/download", nil)
		m.fetch(http.StatusUnauthorized, "GET", files+"index.jsonl/download", header)
	}

	var empty admin.MediaRecording
	for _, m.room = range []string{"unlisted", "empty"} {
		spec := admin.Spec{ID: m.room}
		spec.Unlisted = m.room == "unlisted"
		_, err := operator.Create(m.ctx, spec)
		m.must(err, "create the room")
		empty, err = operator.StartRecording(m.ctx, admin.StartRecording{Room: m.room})
		m.must(err, "start")
		_, err = operator.ControlRecording(m.ctx, empty.ID, recording.Stop)
		m.must(err, "stop")
		m.awaitRecording(operator, recording.Aborted)
	}
	expectWebhook(m, "empty recording_failed "+empty.ID)
}

// Each dialect has its own breakout room, on one of two nodes.
func TestMessageToAllBreakoutRooms(t *testing.T) {
	t.Parallel()
	nodes, all := node.Cluster(t, 2), driver.Dialects()
	m, operator := newMeeting(t, nodes[0], all[0], all[0]), node.Operator(nodes[0].Admin())
	m.more, m.room = nodes, "class"
	err := operator.Do(m.ctx, http.MethodPost, "/api/v1/rooms", map[string]string{"id": m.room, "default_role": "moderator"}, nil)
	m.must(err, "create the room")
	var members []driver.Member
	for _, d := range all {
		p := m.newMember(d, d.Name)
		m.must(p.Join(m.ctx, m.room, bridge.Moderator), "%s joins", d.Name)
		m.must(p.Publish(m.ctx, bridge.Camera), "%s publishes", d.Name)
		members = append(members, p)
	}
	room, err := operator.Room(m.ctx, m.room)
	m.must(err, "read the room")
	var open admin.OpenBreakouts
	for _, p := range room.Participants {
		var id bridge.ParticipantID
		m.must(id.UnmarshalText([]byte(p.ID)), "parse the ID")
		open.Groups = append(open.Groups, admin.GroupSpec{Participants: []bridge.ParticipantID{id}})
	}
	_, err = operator.OpenBreakouts(m.ctx, m.room, open)
	m.must(err, "open the breakout rooms")
	for _, p := range members {
		m.readNotice(p, "You are now in the breakout room")
	}
	for i, from := range members {
		author := from.Name
		if all[i].NoChat {
			author, err = "A moderator", operator.MessageBreakouts(m.ctx, m.room, "hurry")
		} else {
			err = from.Say(m.ctx, "", "/broadcast hurry")
		}
		m.must(err, "send the message")
		for _, to := range members {
			m.readNotice(to, author+" to all rooms: hurry")
		}
	}
}
