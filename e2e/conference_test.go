//go:build !race || long

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// TestLongRoomName checks that clients of all dialects meet, across nodes, in a stored room with the longest name.
func TestLongRoomName(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	m := newMeeting(t, nodes[0], driver.Dialect{}, driver.Dialect{})
	m.more, m.room = nodes, strings.Repeat("ü", 64)+strings.Repeat("x", 128)
	m.admin("POST", "/api/v1/rooms", map[string]any{"id": m.room, "keep": true}, nil)
	for _, d := range driver.Dialects() {
		m.enter(d, "Anna of "+d.Name)
	}
	var shown admin.Room
	if m.admin("GET", m.path(), nil, &shown); len(shown.Participants) != len(driver.Dialects()) {
		t.Errorf("the room has %d participants, want one per dialect", len(shown.Participants))
	}
}

// TestConferenceCodec checks that a client of each dialect sends and receives in the video codec of an NkMEDIA
// conference.
func TestConferenceCodec(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	nkmedia, _ := driver.Lookup("nkmedia")
	h264 := func(o *driver.Options) { o.Media = synth.Config{Sparse: true, Codec: "video/H264"} }
	for _, d := range driver.Dialects() {
		runMeeting(t, n, d.Name, d, nkmedia, func(m *meeting) {
			createConference(m, `"video_codec":"h264"`)
			m.a, m.b = m.enter(d, "Anna", h264), m.enter(nkmedia, "Ben", h264)
			m.waitForCodec(m.a, "Ben", "H264")
			if d.Name == "livekit" { // this client has only a VP8 track, and keeps it
				m.waitForCodec(m.b, "Anna", "VP8")
				return
			}
			m.waitForCodec(m.b, "Anna", "H264")
		})
	}
}

// createConference creates the meeting's room with NkMEDIA's conf/create.
func createConference(m *meeting, options string) {
	addr, path := m.node.Place("nkmedia")
	ws, _, err := websocket.DefaultDialer.DialContext(m.ctx, "ws://"+addr+path+"/", nil)
	m.must(err, "dial")
	defer ws.Close()
	for i, request := range []string{
		`"class":"core","subclass":"user","cmd":"login","data":{"user":"app","pass":"s"}`,
		fmt.Sprintf(`"class":"media","subclass":"conf","cmd":"create","data":{"class":"sfu","conf_id":%q,%s}`, m.room, options),
	} {
		m.must(ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"tid":%d,%s}`, i+1, request)), "send")
		var response struct{ Result string }
		for response.Result == "" {
			m.must(ws.ReadJSON(&response), "read")
		}
		if response.Result != "ok" {
			m.Fatalf("%s: %s", request, response.Result)
		}
	}
}

// waitForCodec waits until a client has received some video of a participant in a codec.
func (m *meeting) waitForCodec(p driver.Member, from, codec string) {
	m.Helper()
	m.poll(p.Name+" receives "+codec, func(ctx context.Context) bool {
		_, video, err := p.Received(ctx, from)
		return err == nil && video.Codec == codec && video.Packets > 5
	})
}

// TestHandshakeFailureIsListed checks that the admin API names a client whose DTLS handshake fails.
func TestHandshakeFailureIsListed(t *testing.T) {
	t.Parallel()
	d, _ := driver.Lookup("nkmedia")
	m := newMeeting(t, node.Start(t, node.Options{}), d, d)
	fingerprint := regexp.MustCompile(`a=fingerprint:.*\r`)
	p := m.newMember(d, "Anna", func(o *driver.Options) {
		o.Media.Munge = func(sdp string) string {
			return fingerprint.ReplaceAllString(sdp, "a=fingerprint:sha-256 AB"+strings.Repeat(":AB", 31)+"\r")
		}
	})
	m.must(p.Join(m.ctx, m.room, bridge.NoRole), "join")
	ctx, cancel := context.WithCancel(m.ctx)
	published := make(chan error)
	go func() { published <- p.Publish(ctx, bridge.Camera) }()
	defer func() { cancel(); <-published }()
	m.poll("the failure is listed", func(context.Context) bool {
		var list struct{ Failures []admin.FailedConnection }
		m.admin("GET", "/api/v1/failures", nil, &list)
		return slices.ContainsFunc(list.Failures, func(f admin.FailedConnection) bool {
			return f.Dialect == "nkmedia" && f.Name == "Anna" && f.Room == m.room && f.Remote != "" && strings.HasPrefix(f.Reason, "DTLS handshake failed")
		})
	})
}

// poll waits until done returns true.
func (m *meeting) poll(what string, done func(ctx context.Context) bool) {
	m.Helper()
	m.do(what, func(ctx context.Context) error {
		for tick := time.Tick(20 * time.Millisecond); !done(ctx); {
			select {
			case <-tick:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})
}
