package walk

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"slices"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"
)

const (
	liveKitKey  = "devkey"
	liveKitHand = "bridge.hand"
)

// liveKitApp follows livekit-client 2, with two peer connections. It has its own WebSocket, because the Go SDK of
// e2e/driver needs real sockets and real time.
type liveKitApp struct {
	*tab
	ws         *websocket.Conn
	url, token string
	self       *livekit.ParticipantInfo
	others     map[string]*livekit.ParticipantInfo // by identity
	streams    map[string]bool                     // IDs of the chat messages
	resumes    bool                                // the next connection continues the session
	failures   int
	up, down   *clientPeer
	publishing bool
	tracks     []*liveKitTrack // of this session, in the order of their media sections
}

func newLiveKitApp(t *tab) app {
	grant := &auth.VideoGrant{RoomJoin: true, Room: roomName}
	grant.SetCanUpdateOwnMetadata(true)
	token, err := auth.NewAccessToken(liveKitKey, "secret").SetIdentity(t.browser.key).SetName(t.name).SetVideoGrant(grant).ToJWT()
	t.site.must(err)
	return newLiveKitConnection(t, "ws://"+siteHost+"/livekit", token)
}

func newLiveKitConnection(t *tab, url, token string) *liveKitApp {
	return &liveKitApp{tab: t, url: url, token: token, others: map[string]*livekit.ParticipantInfo{}, streams: map[string]bool{}}
}

func (l *liveKitApp) run() {
	defer l.closePeers()
	l.spawn(func() {
		for l.sleep(5 * time.Second) {
			l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Ping{Ping: 1}})
		}
	})
	for delay := time.Duration(0); l.sleep(delay); l.failures++ {
		status := l.connect()
		if l.joins == 0 || l.failures == 10 || status == http.StatusUnauthorized || status == http.StatusForbidden {
			l.end("could not connect: " + http.StatusText(status))
		}
		delay = min(time.Duration(100+300*l.failures*l.failures)*time.Millisecond, 7*time.Second)
	}
}

// connect runs one WebSocket, and returns the status of its handshake.
func (l *liveKitApp) connect() (status int) {
	url := l.url + "/rtc?sdk=js&version=2.15.0&protocol=16&auto_subscribe=0&access_token=" + l.token
	if l.resumes && l.down.server.Load() != nil {
		url += "&reconnect=1&sid=" + l.self.GetSid()
	} else {
		l.closePeers()
	}
	ws, err := fetch(l.tab, func() (*websocket.Conn, error) {
		ws, response, err := l.dialer().DialContext(l.ctx, url, nil)
		if response != nil {
			status = response.StatusCode
		}
		return ws, err
	})
	l.ws = ws
	for err == nil {
		m := &livekit.SignalResponse{}
		err = l.await(func() error {
			_, frame, err := ws.ReadMessage()
			if err != nil {
				return err
			}
			return proto.Unmarshal(frame, m)
		})
		l.apply(m)
	}
	l.online = false
	return status
}

func (l *liveKitApp) closePeers() {
	if l.up != nil {
		l.up.Close()
		l.down.Close()
	}
}

func (l *liveKitApp) send(m *livekit.SignalRequest) {
	if l.ws != nil {
		frame, _ := proto.Marshal(m)
		l.ws.WriteMessage(websocket.BinaryMessage, frame)
	}
}

func (l *liveKitApp) apply(response *livekit.SignalResponse) {
	l.site.log.Info("frame", "who", l.id, "message", response)
	switch m := response.Message.(type) {
	case *livekit.SignalResponse_Join:
		l.load(m.Join)
	case *livekit.SignalResponse_Reconnect:
		l.online, l.failures = true, 0
		l.sendOffer()
	case *livekit.SignalResponse_Update:
		l.update(m.Update.Participants)
	case *livekit.SignalResponse_RefreshToken:
		l.token = m.RefreshToken
	case *livekit.SignalResponse_Offer:
		sdp, _ := l.down.Answer(l.ctx, m.Offer.Sdp)
		answer := &livekit.SessionDescription{Type: "answer", Sdp: sdp, Id: m.Offer.Id}
		l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Answer{Answer: answer}})
	case *livekit.SignalResponse_Answer:
		l.up.Accept(l.ctx, m.Answer.Sdp)
	case *livekit.SignalResponse_TrackPublished:
		l.onPublished(m.TrackPublished)
	case *livekit.SignalResponse_TrackUnpublished:
		l.onUnpublished(m.TrackUnpublished.TrackSid)
	case *livekit.SignalResponse_Mute:
		l.onMuted(m.Mute)
	case *livekit.SignalResponse_Leave:
		l.resumes = m.Leave.Action == livekit.LeaveRequest_RESUME
		l.ws.Close()
		if m.Leave.Action == livekit.LeaveRequest_DISCONNECT {
			l.end(m.Leave.Reason.String())
		}
	}
}

func (l *liveKitApp) load(join *livekit.JoinResponse) {
	l.enter()
	clear(l.others)
	l.resumes, l.failures, l.publishing, l.tracks = true, 0, false, nil
	l.up, l.down = l.newClientPeer(), l.newClientPeer()
	l.up.onMessage, l.down.onMessage = l.receivePacket, l.receivePacket
	l.self = join.Participant
	l.update(append(join.OtherParticipants, join.Participant))
}

func (l *liveKitApp) update(all []*livekit.ParticipantInfo) {
	for _, p := range all {
		old := l.others[p.Identity]
		switch {
		case p.Identity == l.self.Identity:
			l.hand = p.Attributes[liveKitHand] != ""
			l.publish(p.Permission)
			l.reconcileMutes(p.Tracks)
		case isOlderSession(p, old):
		case p.State == livekit.ParticipantInfo_DISCONNECTED:
			delete(l.others, p.Identity)
			delete(l.people, p.Identity)
		case old.GetSid() != p.Sid || old.GetVersion() <= p.Version:
			audible := slices.ContainsFunc(p.Tracks, func(t *livekit.TrackInfo) bool { return t.Type == livekit.TrackType_AUDIO && !t.Muted })
			l.others[p.Identity], l.people[p.Identity] = p, entry{p.Name, here, p.Attributes[liveKitHand] != "", audible, false}
		}
	}
}

// isOlderSession reports whether livekit-client ignores an update, because it has a later session of the identity. Of two
// sessions with the same time, the client keeps the higher sid. Sids are random, so this function assumes the worse case.
func isOlderSession(update, known *livekit.ParticipantInfo) bool {
	if known == nil || update.Sid == known.Sid {
		return false
	}
	return cmp.Or(cmp.Compare(update.JoinedAt, known.JoinedAt), cmp.Compare(update.JoinedAtMs, known.JoinedAtMs)) <= 0
}

func (l *liveKitApp) receivePacket(data []byte) {
	packet := &livekit.DataPacket{}
	proto.Unmarshal(data, packet)
	if chunk := packet.GetStreamChunk(); chunk != nil {
		l.spawn(func() { l.showChat(chunk.StreamId, string(chunk.Content)) })
	}
}

// showChat displays a stream once, as the chat of LiveKit's components does.
func (l *liveKitApp) showChat(id, text string) {
	if !l.streams[id] {
		l.streams[id] = true
		l.display(text)
	}
}

func (l *liveKitApp) write(identity, text string) error {
	id := rand.Text()
	l.showChat(id, text)
	header := &livekit.DataStream_Header{
		StreamId: id, Topic: "lk.chat", TotalLength: new(uint64(len(text))),
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
	}
	for _, packet := range []*livekit.DataPacket{
		{Value: &livekit.DataPacket_StreamHeader{StreamHeader: header}},
		{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: id, Content: []byte(text)}}},
		{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}},
	} {
		if identity != "" {
			packet.DestinationIdentities = []string{identity}
		}
		data, _ := proto.Marshal(packet)
		if err := l.up.send("_reliable", false, data); err != nil {
			return err
		}
	}
	return nil
}

func (l *liveKitApp) leave() {
	l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}})
}

func (l *liveKitApp) rename(name string) { l.describe(&livekit.UpdateParticipantMetadata{Name: name}) }

func (l *liveKitApp) raiseHand(up bool) {
	l.describe(&livekit.UpdateParticipantMetadata{Attributes: map[string]string{liveKitHand: map[bool]string{true: "1"}[up]}})
}

func (l *liveKitApp) describe(m *livekit.UpdateParticipantMetadata) {
	l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: m}})
}
