package livekit_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	dialect "dragoman/dialects/livekit"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/e2e/dialecttest"
)

const newestPath = "/rtc?protocol=18&sdk=js&version=2.26.3"

// clientRoster is livekit-client's list of participants, by identity. Of two sessions with the same time, the client keeps
// the one with the higher sid. Sids are random, so the roster assumes the worse case.
type clientRoster map[string]*livekit.ParticipantInfo

// apply applies and discards the messages that a client has received.
func (r clientRoster) apply(p *testClient) clientRoster {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.received {
		for _, i := range slices.Concat(m.GetJoin().GetOtherParticipants(), m.GetUpdate().GetParticipants()) {
			switch known := r[i.Identity]; {
			case known != nil && known.Sid != i.Sid && (i.JoinedAt < known.JoinedAt || i.JoinedAtMs <= known.JoinedAtMs):
			case i.State == livekit.ParticipantInfo_DISCONNECTED:
				delete(r, i.Identity)
			default:
				r[i.Identity] = i
			}
		}
	}
	p.received = nil
	return r
}

// startSession joins as the LiveKit client "ann" of another node, whose clock shows start.
func (w *world) startSession(start time.Time, metadata string) *guest {
	g := w.guest("ANN", func(r *bridge.JoinRequest) {
		r.ID, r.Dialect = api.ParticipantID("r", "ann"), dialect.Name
		r.Attrs = map[string]string{api.AttrIdentity: "ann", bridge.AttrMetadata: metadata}
		api.StartSession(r.Attrs)
		r.Attrs[bridge.AttrSessionStart] = strconv.FormatInt(start.UnixMilli(), 10)
		if start.IsZero() { // the previous release
			delete(r.Attrs, bridge.AttrSessionStart)
		}
	})
	settle()
	return g
}

func (g *guest) sid() string { return api.ParticipantSID(g.At.Self) }

func (g *guest) leave(w *world) {
	if err := g.Leave(w.T.Context(), bridge.ByWish); err != nil {
		w.T.Error(err)
	}
	settle()
}

func TestNewSessionHasItsOwnJoinTime(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, bob := w.guest("Mo"), w.join("ann"), w.join("bob")
		first := mo.lastJoinedID()
		roster := clientRoster{}.apply(bob)
		for _, rejoin := range []func() *testClient{ann.reconnect, func() *testClient { return w.join("ann") }} {
			time.Sleep(3 * time.Second) // virtual time
			now := time.Now()
			self := lastReceived(rejoin(), (*livekit.SignalResponse).GetJoin).GetParticipant()
			seen := roster.apply(bob)["ann"]
			if seen.GetSid() != self.Sid || seen.JoinedAtMs != now.UnixMilli() || seen.JoinedAt != now.Unix() || self.JoinedAtMs != seen.JoinedAtMs {
				w.T.Fatalf("at %d, the session is %v, and another client has %v", now.UnixMilli(), self, seen)
			}
		}
		all := w.guest("Late").At.Participants
		if len(all) != 3 || all[2].ID != first || !all[1].Joined.Before(all[2].Joined) {
			w.T.Errorf("the participant has lost its place in %v", all)
		}
	})
}

// Each session starts at the same time as its predecessor, or earlier. A client is connected, has lost its messages, or
// has closed its socket.
func TestSessionsAreOrdered(t *testing.T) {
	for _, skew := range []time.Duration{0, -time.Hour} {
		for _, size := range []int{0, 2000} {
			for _, steps := range []string{"join", "join join", "join leave", "leave join", "leave join leave", "leave join join leave"} {
				for _, socket := range []string{"open", "dead", "closed"} {
					t.Run(fmt.Sprint(skew, "/", size, "/", steps, "/", socket), func(t *testing.T) {
						inBubble(t, func(w *world) { w.checkSessions(skew, strings.Repeat("x", size), strings.Fields(steps), socket) })
					})
				}
			}
		}
	}
}

func (w *world) checkSessions(skew time.Duration, metadata string, steps []string, socket string) {
	start, bob := time.Now(), w.join("bob")
	ann := w.startSession(start, metadata)
	roster, want := clientRoster{}.apply(bob), ""
	if socket == "closed" {
		bob.ws.Close()
		settle()
	}
	for _, step := range steps {
		if step == "leave" {
			ann.leave(w)
			want = ""
			continue
		}
		start = start.Add(skew)
		ann = w.startSession(start, metadata)
		want = ann.sid()
	}
	if socket != "open" {
		bob = w.connect("bob", resumePath, token(w.T, "bob"))
	}
	if got := roster.apply(bob)["ann"].GetSid(); got != want {
		w.T.Errorf("the client has the session %q, want %q", got, want)
	}
}

// The room does not order these sessions, like one that has lost the previous session with its node.
func TestConnectionOrdersSessions(t *testing.T) {
	inBubble(t, func(w *world) {
		bob, roster := w.join("bob"), clientRoster{}
		for _, start := range []time.Time{time.Now().Add(time.Hour), {}, {}} {
			ann := w.startSession(start, "")
			ann.do(bridge.Rename{Name: "Anna"})
			if got := roster.apply(bob)["ann"]; got.GetSid() != ann.sid() || got.Name != "Anna" {
				w.T.Fatalf("the client has %v, want the session %s", got, ann.sid())
			}
		}
	})
}

func TestSessionKeepsItsTimeInBreakoutRooms(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, _, bob := w.guest("Mo"), w.join("ann"), w.join("bob")
		roster := clientRoster{}.apply(bob)
		want := roster["ann"]
		both := []bridge.ParticipantID{api.ParticipantID("r", "ann"), api.ParticipantID("r", "bob")}
		check := func(where string) {
			if got := roster.apply(bob)["ann"]; got.GetSid() != want.Sid || got.JoinedAtMs != want.JoinedAtMs {
				w.T.Fatalf("%s, the client has %v, want %v", where, got, want)
			}
		}
		mo.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: both}}})
		check("in the breakout room")
		want = lastReceived(w.join("ann"), (*livekit.SignalResponse).GetJoin).GetParticipant()
		check("after a second join")
		mo.do(bridge.CloseBreakouts{})
		check("in the main room")
	})
}

func TestLeaveReasonReachesOthers(t *testing.T) {
	inBubble(t, func(w *world) {
		bob := w.join("bob")
		for _, c := range [][2]string{{"AGENT_ERROR", "AGENT_ERROR"}, {"USER_REJECTED", "USER_REJECTED"}, {"PARTICIPANT_REMOVED", "CLIENT_INITIATED"}} {
			w.join("ann").do(`{"leave":{"reason":"` + c[0] + `"}}`)
			if got := bob.participantNamed("ANN").GetDisconnectReason().String(); got != c[1] {
				w.T.Errorf("after a leave with %s, another client gets %s, want %s", c[0], got, c[1])
			}
		}
	})
}

func TestHoldOnlyForOlderClients(t *testing.T) {
	for client, holds := range map[string]bool{
		"js&version=2.25.0": true, "js&version=x": true, "reactnative&version=3.0.0": true, "js&version=2.26.3": false, "js&version=3.0.0": false,
	} {
		inBubble(t, func(w *world) {
			ann := w.connect("ann", joinPath+"&sdk="+client, w.join("ann").refreshedToken())
			w.guest("Zoe").publish(bridge.Camera)
			if held := ann.participantNamed("Zoe") == nil; held != holds {
				w.T.Errorf("%s: held: %t", client, held)
			}
		})
	}
}

// companionRoutes mounts only the routes of companions.
type companionRoutes struct{ issue dialects.CompanionIssuer }

func (c *companionRoutes) Mount(mux *http.ServeMux, env dialects.Env) error {
	c.issue = dialect.MountCompanions(mux, env)
	return nil
}

// livekit-client disconnects if the join response has another identity than the token's sub or, without one, its jti.
func TestCompanionTokenNamesIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, routes := &world{dialecttest.New(t, dialecttest.Options{})}, &companionRoutes{}
		w.Engine.Connects = true
		w.Open(routes)
		defer w.Close()
		r, err := http.NewRequestWithContext(w.T.Context(), http.MethodGet, "http://dragoman.test/", nil)
		if err != nil {
			w.T.Fatal(err)
		}
		issued, err := routes.issue(r, w.guest("Mo").CompanionTicket(), dialects.CompanionOptions{})
		if err != nil {
			w.T.Fatal(err)
		}
		media := w.connect("media", dialects.CompanionPath+newestPath, string(issued.Token))
		identity := lastReceived(media, (*livekit.SignalResponse).GetJoin).GetParticipant().GetIdentity()
		for _, token := range []string{string(issued.Token), media.refreshedToken()} {
			var claims jwt.RegisteredClaims
			if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil || claims.Subject != identity || identity == "" {
				w.T.Errorf("the token names %q, and the join response %q: %v", claims.Subject, identity, err)
			}
		}
	})
}
