package livekit

import (
	"errors"
	"net/url"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

func TestDialErrors(t *testing.T) {
	for _, c := range []struct {
		err         error
		took        time.Duration
		unreachable bool
	}{
		{&url.Error{Err: errors.New("dial tcp 127.0.0.1:40312: connection refused")}, 0, true},
		{errors.New("<title>502 Bad Gateway</title>"), 0, true},
		{lksdk.ErrConnectionTimeout, connectTime, true},
		{lksdk.ErrCannotConnectSignal, connectTime, true},
		{lksdk.ErrCannotConnectSignal, 0, false},
		{errors.New("unauthorized: invalid token"), 0, false},
		{errors.New("the room is locked"), 0, false},
	} {
		err := new(server).classifyDialError(c.err, "", c.took, false)
		wait := (&backoff{last: maxBackoff}).next(err)
		if isUnreachable(err) != c.unreachable || (wait <= outageRetry) != c.unreachable {
			t.Errorf("%v after %v: unreachable %t, retry after %v", c.err, c.took, isUnreachable(err), wait)
		}
	}
}

func TestAdmissionNotices(t *testing.T) {
	id, now := bridge.NewParticipantID(), time.Now()
	var got bridge.NoticeKind
	r := &roster{
		server: &server{}, feed: newConnEvents(nil), locals: map[bridge.ParticipantID]*localMember{}, toActor: func(string, nodeMessage) {},
		notifyLocal: func(n bridge.Notice, _ []bridge.ParticipantID) { got += n.Kind },
	}
	r.nextView.Store(&roomView{exported: map[bridge.ParticipantID]bool{id: true}})
	expect := func(when string, want bridge.NoticeKind) {
		t.Helper()
		now = now.Add(absentTime + time.Second)
		r.sync(now)
		if got != want {
			t.Errorf("%s: the notices are %q, want %q", when, got, want)
		}
		got = ""
	}
	r.outage.start(now)
	r.handleAdmission(nodeMessage{From: id}, now) // a puppet has mistaken the outage for a refusal
	expect("during an outage", "")
	r.outage.stop()
	expect("without a puppet", noticeUnconnected)
	r.handleAdmission(nodeMessage{From: id, Admitted: true}, now)
	expect("after the admission", "notice.federation.admitted")
	r.handleAdmission(nodeMessage{From: id}, now)
	r.syncLocals(map[bridge.ParticipantID]bool{id: true}, now)
	r.syncLocals(map[bridge.ParticipantID]bool{}, now)
	expect("after a removal that the listing shows later", noticeRefused)
}

// A node without the roster reports an outage if none of its puppets reaches the server.
func TestLinkStateOfPuppets(t *testing.T) {
	now, old, joiner := time.Now(), &puppet{up: true}, &puppet{}
	p := &peering{puppets: map[bridge.ParticipantID]*puppet{bridge.NewParticipantID(): old, bridge.NewParticipantID(): joiner}}
	old.outage.start(now.Add(-outageTime))
	joiner.outage.start(now)
	if early, due := p.linkState(now.Add(-time.Second)), p.linkState(now); early != "" || due != bridge.FederationDown {
		t.Errorf("the states are %q and %q", early, due)
	}
	joiner.setUp(true)
	joiner.outage.stop()
	if got := p.linkState(now); got != bridge.FederationUp {
		t.Errorf("with one connection, the state is %q", got)
	}
}

type fakeChannel struct {
	state    webrtc.DataChannelState
	buffered uint64
}

func (c *fakeChannel) ReadyState() webrtc.DataChannelState { return c.state }
func (c *fakeChannel) BufferedAmount() uint64              { return c.buffered }

func TestUnacknowledgedChatIsRepeated(t *testing.T) {
	var sent unconfirmedChat
	var queue outbox
	channel := &fakeChannel{state: webrtc.DataChannelStateOpen, buffered: 30}
	for _, text := range []string{"a", "b", "", "c"} {
		sent.add(outgoing{text: text, size: 10}, channel)
	}
	queue.push(outgoing{text: "d"})
	for _, want := range []string{"d", "bcd", "bcd"} {
		sent.settle(&queue, sentChat.hasClosedChannel)
		var got string
		for _, m := range queue.messages {
			got += m.text
		}
		if got != want {
			t.Errorf("the channel is %v and the outbox has %q, want %q", channel.state, got, want)
		}
		channel.state = webrtc.DataChannelStateClosed
	}
}

func TestDevelopmentSecret(t *testing.T) {
	for _, c := range []struct {
		url, api   string
		secret     bridge.Secret
		dev, valid bool
	}{
		{"ws://127.0.0.1:7880", "", "secret", true, true},
		{"ws://localhost:7880", "http://[::1]:7880", "secret", true, true},
		{"ws://127.0.0.1:7880", "", "secret", false, false},
		{"ws://127.0.0.1:7880", "", "short", true, false},
		{"ws://localhost.example", "http://localhost", "secret", true, false},
		{"ws://127.0.0.1:7880", "http://192.0.2.1", "secret", true, false},
	} {
		s := validSettings(func(s *Settings) { s.URL, s.APIURL, s.Secret = c.url, c.api, c.secret })
		if err := s.Check(c.dev); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
