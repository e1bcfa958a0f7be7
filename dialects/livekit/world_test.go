package livekit_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	dialect "dragoman/dialects/livekit"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// world is an in-memory node with a scripted media engine.
type world struct{ *dialecttest.World }

// ticketStore is a store that implements only tickets.
type ticketStore struct {
	persist.Store
	mu  sync.Mutex
	all map[bridge.Secret][]byte

	outage bool // the store cannot confirm that a ticket is absent
}

func (s *ticketStore) Tickets() persist.Tickets { return s }

func (s *ticketStore) Put(_ context.Context, _ persist.TicketKind, ticket bridge.Secret, value []byte, _ time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all[ticket] = value
	return nil
}

func (s *ticketStore) Get(_ context.Context, ticket bridge.Secret) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if value, ok := s.all[ticket]; ok {
		return value, nil
	}
	return nil, bridge.Errorf(bridge.NotFound, "ticket not found")
}

func (s *ticketStore) Take(_ context.Context, ticket bridge.Secret) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, ok := s.all[ticket]
	delete(s.all, ticket)
	if !ok && s.outage {
		return nil, bridge.Errorf(bridge.Unavailable, "the database is unavailable")
	}
	if !ok {
		return nil, bridge.Errorf(bridge.NotFound, "ticket not found")
	}
	return value, nil
}

// inBubble runs a test against a node in virtual time.
func inBubble(t *testing.T, f func(w *world), configure ...func(*dialect.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects = true
		w.Env.Dev, w.Env.Store, w.Env.Config = true, &ticketStore{all: map[bridge.Secret][]byte{}}, dialecttest.Section(configure...)
		w.Open(dialect.New())
		defer func() {
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		}()
		f(w)
	})
}

// settle waits until all pending work and short timers have run.
func settle() {
	synctest.Wait()
	time.Sleep(100 * time.Millisecond) // virtual time
	synctest.Wait()
}

// token returns a development mode token with the usual participant grants.
func token(t testing.TB, identity string, change ...func(*auth.VideoGrant)) string {
	t.Helper()
	g := &auth.VideoGrant{RoomJoin: true, Room: "r"}
	g.SetCanUpdateOwnMetadata(true)
	for _, f := range change {
		f(g)
	}
	text, err := auth.NewAccessToken("devkey", "secret").SetIdentity(identity).SetName(strings.ToUpper(identity)).SetVideoGrant(g).SetValidFor(time.Hour).ToJWT()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// testClient is a minimal LiveKit client. It only answers offers by itself.
type testClient struct {
	w        *world
	ws       *websocket.Conn
	name     string
	mu       sync.Mutex
	received []*livekit.SignalResponse
	end      error
	room     bridge.RoomID // empty: "r"
}

// join connects a client with the v0 protocol.
func (w *world) join(identity string, change ...func(*auth.VideoGrant)) *testClient {
	w.T.Helper()
	return w.connect(identity, "/rtc?protocol=17", token(w.T, identity, change...))
}

func (w *world) connect(identity, path, token string) *testClient {
	w.T.Helper()
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test"+path, http.Header{"Authorization": {"Bearer " + token}})
	if resp != nil {
		resp.Body.Close()
	}
	if err != nil {
		w.T.Fatalf("%s could not join: %v", identity, err)
	}
	p := &testClient{w: w, ws: ws, name: identity}
	go func() {
		for {
			_, data, err := ws.ReadMessage()
			m := &livekit.SignalResponse{}
			if err == nil {
				err = proto.Unmarshal(data, m)
			}
			p.mu.Lock()
			if p.end = err; err == nil {
				p.received = append(p.received, m)
			}
			p.mu.Unlock()
			if err != nil {
				return
			}
			if o := m.GetOffer(); o != nil {
				answer, err := transcript.Wish{Type: "answer"}.Answer(o.Sdp)
				if err != nil {
					w.T.Error(err)
				}
				p.send(&livekit.SignalRequest_Answer{Answer: &livekit.SessionDescription{Type: "answer", Sdp: answer}})
			}
		}
	}()
	w.T.Cleanup(func() { ws.Close() })
	settle()
	return p
}

// send sends a SignalRequest with part as its payload. A string is the whole request in JSON.
func (p *testClient) send(part any) {
	q := &livekit.SignalRequest{}
	switch m := part.(type) {
	case *livekit.SignalRequest_Answer:
		q.Message = m
	case *livekit.SignalRequest_Offer:
		q.Message = m
	case *livekit.SignalRequest_AddTrack:
		q.Message = m
	case *livekit.SignalRequest_Mute:
		q.Message = m
	case *livekit.SignalRequest_Subscription:
		q.Message = m
	case *livekit.SignalRequest_TrackSetting:
		q.Message = m
	case *livekit.SignalRequest_Leave:
		q.Message = m
	case *livekit.SignalRequest_UpdateMetadata:
		q.Message = m
	case *livekit.SignalRequest_PingReq:
		q.Message = m
	case *livekit.SignalRequest_SubscriptionPermission:
		q.Message = m
	case *livekit.SignalRequest_SyncState:
		q.Message = m
	case *livekit.SignalRequest_UpdateVideoTrack:
		q.Message = m
	case *livekit.SignalRequest_Simulate:
		q.Message = m
	case *livekit.SignalRequest_Trickle:
		q.Message = m
	case string:
		if err := protojson.Unmarshal([]byte(m), q); err != nil {
			p.w.T.Error(err)
		}
	default:
		p.w.T.Errorf("unsupported request type %T", part)
	}
	data, err := proto.Marshal(q)
	if err != nil {
		p.w.T.Error(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.ws.WriteMessage(websocket.BinaryMessage, data) // fails if the client was disconnected
}

// do sends a request and waits for its effects.
func (p *testClient) do(part any) {
	p.send(part)
	settle()
}

// lastReceived returns the result of get for the last received message for which it is not nil, or nil.
func lastReceived[M any](p *testClient, get func(*livekit.SignalResponse) *M) *M {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range slices.Backward(p.received) {
		if found := get(m); found != nil {
			return found
		}
	}
	return nil
}

// clearReceived discards the messages received so far.
func (p *testClient) clearReceived() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.received = nil
}

// participantNamed returns the last ParticipantInfo that the client received for a name.
func (p *testClient) participantNamed(name string) *livekit.ParticipantInfo {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range slices.Backward(p.received) {
		for _, i := range slices.Concat(m.GetUpdate().GetParticipants(), m.GetJoin().GetOtherParticipants(), []*livekit.ParticipantInfo{m.GetJoin().GetParticipant()}) {
			if i.GetName() == name {
				return i
			}
		}
	}
	return nil
}

// leaveStatus returns the reason and action of the leave message that the client received, or "".
func (p *testClient) leaveStatus() string {
	l := lastReceived(p, (*livekit.SignalResponse).GetLeave)
	if l == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !websocket.IsCloseError(p.end, websocket.CloseNormalClosure) {
		return fmt.Sprint("closed with ", p.end)
	}
	return l.Reason.String() + " " + l.Action.String()
}

// offer returns an offer with one m-line per argument: "kind mid track", optionally followed by rids, or "kind mid
// -" for a recvonly m-line.
func offer(lines ...string) *livekit.SignalRequest_Offer {
	text := "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=-\r\nt=0 0\r\n"
	for _, l := range lines {
		f := strings.Fields(l)
		codec := map[string]string{"audio": "111 opus/48000/2", "video": "96 VP8/90000"}[f[0]]
		pt, _, _ := strings.Cut(codec, " ")
		text += fmt.Sprintf("m=%s 9 UDP/TLS/RTP/SAVPF %s\r\na=mid:%s\r\na=rtpmap:%s\r\n", f[0], pt, f[1], codec)
		if f[2] == "-" {
			text += "a=recvonly\r\n"
			continue
		}
		text += "a=sendonly\r\na=msid:- " + f[2] + "\r\n"
		if len(f) > 3 {
			text += "a=simulcast:send " + strings.Join(f[3:], ";") + "\r\n"
		}
	}
	return &livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Type: "offer", Sdp: text, Id: 7}}
}

func addTrack(cid string, src livekit.TrackSource, layers ...*livekit.VideoLayer) *livekit.SignalRequest_AddTrack {
	kind := livekit.TrackType_VIDEO
	if src == livekit.TrackSource_MICROPHONE || src == livekit.TrackSource_SCREEN_SHARE_AUDIO {
		kind = livekit.TrackType_AUDIO
	}
	return &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: cid, Name: cid, Type: kind, Source: src, Layers: layers}}
}

// guest is a participant of another dialect that joins the room directly.
type guest struct{ *dialecttest.Guest }

func (w *world) guest(name string, change ...func(*bridge.JoinRequest)) *guest {
	w.T.Helper()
	req := bridge.JoinRequest{Room: "r", Create: &bridge.Spec{Settings: bridge.Settings{KeepChat: 10}}, Name: name, Dialect: "other", Shows: bridge.ShowsPrivateChat}
	for _, f := range change {
		f(&req)
	}
	return &guest{w.Join(req)}
}

func (g *guest) do(c bridge.Command) {
	g.Must(c)
	settle()
}

func (g *guest) publish(src bridge.Source, layers ...bridge.Layer) bridge.PublicationID {
	id := bridge.NewPublicationID()
	g.do(bridge.Publish{Publication: bridge.Publication{ID: id, Source: src, Audio: bridge.Live, Video: bridge.Live, Layers: layers}})
	return id
}

// last returns the last event of type E that the guest has received, if any.
func last[E bridge.Event](g *guest) (found E, ok bool) {
	g.Events()
	for _, e := range g.Seen {
		if x, is := e.(E); is {
			found, ok = x, true
		}
	}
	return found, ok
}

// get sends an HTTP request.
func (w *world) get(method, path string, header http.Header) *http.Response {
	w.T.Helper()
	u, err := url.Parse("http://dragoman.test" + path)
	if err != nil {
		w.T.Fatal(err)
	}
	if header == nil {
		header = http.Header{}
	}
	r, err := dialecttest.HTTPClient(w.Local).Transport.RoundTrip(&http.Request{Method: method, URL: u, Header: header})
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { r.Body.Close() })
	return r
}
