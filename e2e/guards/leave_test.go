package guards

import (
	"slices"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	lobby "dragoman/dialects/lobby/meeting"
)

// leaveFrames holds a harmless request and the leave of each client. Without a leave, the client sends a close frame.
var leaveFrames = map[string]struct{ request, leave string }{
	"ahoy":     {`{"messageType":"MEDIA_SHARE_request","transactionID":"2"}`, `{"messageType":"CONFERENCE_LEAVE_request","transactionID":"3"}`},
	"asn":      {`{"invoke":{"invokeID":2,"operationID":1}}`, `{"invoke":{"invokeID":3,"operationID":3502,"argument":{"u8sSessionToken":"$token"}}}`},
	"k3k":      {`{"namespace":"control","payload":{"action":"unknown"}}`, ""},
	"livekit":  {`{"ping":1}`, `{"leave":{}}`},
	"nkmedia":  {`{"class":"core","cmd":"ping","tid":2}`, ""},
	"spreed":   {`{"Type":"Alive","Alive":{"Type":"Alive","Alive":1}}`, `{"Type":"Leave","Leave":{}}`},
	lobby.Name: {`{"type":"ping"}`, `{"type":"leave"}`},
}

// A client sends requests and its leave, and closes the socket before the server can respond.
func TestLeaveCountsAfterFailedWrite(t *testing.T) {
	for name, c := range leaveFrames {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				table := clientTables()[name]
				s := n.newFixture(table, nil)
				defer s.close()
				table.enter(s.actor)
				s.winnie.clearEvents()
				s.actor.leaveAbruptly(c.request, c.leave)
				events := s.winnie.events()
				if !slices.ContainsFunc(events, func(e bridge.Event) bool { left, ok := e.(bridge.Left); return ok && left.Reason == bridge.ByWish }) {
					t.Errorf("the client has not left by its wish: %+v", events)
				}
			})
		})
	}
}

// leaveAbruptly sends a request several times and then the leave, all in one write, and closes the socket.
func (p *person) leaveAbruptly(request, leave string) {
	frame := func(opcode byte, text string) []byte { // RFC 6455, 5.2, with a mask of zeros
		return append([]byte{0x80 | opcode, 0x80 | 126, byte(len(text) >> 8), byte(len(text)), 0, 0, 0, 0}, text...)
	}
	last := []byte("\x88\x82\x00\x00\x00\x00\x03\xe8") // a close frame with the code 1000
	if leave != "" {
		last = frame(websocket.TextMessage, p.fill(leave))
	}
	if _, err := p.ws.NetConn().Write(append(slices.Repeat(frame(websocket.TextMessage, request), 5), last...)); err != nil {
		p.s.node.t.Error(err)
	}
	p.hangUp()
}

// A removed client is not asked to reconnect because one of its requests has crossed the removal. A federation's puppet
// sends this request when it has joined.
func TestRemovalDuringSubscriptionPermission(t *testing.T) {
	inBubble(t, func(n *node) {
		for range 20 { // the server handles either the request or the event first
			s := n.newFixture(dialectTables["livekit"], nil)
			lkEnter(s.actor)
			for range 20 {
				if err := s.actor.ws.WriteMessage(websocket.TextMessage, []byte(`{"subscriptionPermission":{}}`)); err != nil {
					n.t.Error(err)
				}
			}
			s.must(bridge.Kick{Target: s.others()[0].ID})
			s.close()
			if last := lkRead(s.actor.received[len(s.actor.received)-1]); last.GetLeave().GetReason() != livekit.DisconnectReason_PARTICIPANT_REMOVED {
				n.t.Errorf("the last message is %v", last)
			}
		}
	})
}
