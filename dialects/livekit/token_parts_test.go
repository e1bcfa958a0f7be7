package livekit_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// maxToken leaves half of nginx's request line for the join request.
const maxToken = 4 << 10

// partStore has the limits of a real store, and its behaviour during an outage.
type partStore struct {
	ticketStore
	expires map[bridge.Secret]time.Time
	held    map[bridge.Secret]bool // stored during the outage
	down    atomic.Bool
	writes  atomic.Int32 // of parts
}

func (s *partStore) Tickets() persist.Tickets { return s }

func (s *partStore) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	switch {
	case s.down.Load() && time.Until(expires) > 2*time.Minute:
		return bridge.Errorf(bridge.Unavailable, "the database is unavailable")
	case kind == persist.TicketTokenPart:
		s.writes.Add(1)
	case len(value) > 64<<10:
		return bridge.Errorf(bridge.BadRequest, "the ticket is too large")
	}
	s.mu.Lock()
	s.expires[ticket], s.held[ticket] = expires, s.down.Load()
	s.mu.Unlock()
	return s.ticketStore.Put(ctx, kind, ticket, value, expires)
}

func (s *partStore) Get(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	s.mu.Lock()
	expires, held := s.expires[ticket], s.held[ticket]
	s.mu.Unlock()
	switch {
	case s.down.Load() && (!held || time.Now().After(expires)):
		return nil, bridge.Errorf(bridge.Unavailable, "the database is unavailable")
	case time.Now().After(expires):
		return nil, bridge.Errorf(bridge.NotFound, "ticket not found")
	}
	return s.ticketStore.Get(ctx, ticket)
}

// withPartStore runs each function on a new node. The nodes share only the store.
func withPartStore(t *testing.T, runs ...func(*world, *partStore)) {
	synctest.Test(t, func(t *testing.T) {
		s := &partStore{ticketStore: ticketStore{all: map[bridge.Secret][]byte{}}, expires: map[bridge.Secret]time.Time{}, held: map[bridge.Secret]bool{}}
		for _, run := range runs {
			func() {
				w := &world{dialecttest.New(t, dialecttest.Options{})}
				w.Engine.Connects, w.Env.Dev, w.Env.Store = true, true, s
				w.Open(dialect.New())
				defer w.Close()
				run(w, s)
			}()
			settle() // a closing connection writes its parts again
		}
	})
}

func (w *world) setProfile(metadata string, attributes map[string]string) {
	w.T.Helper()
	if _, err := w.updateParticipant(&livekit.UpdateParticipantRequest{Identity: "ann", Metadata: metadata, Attributes: attributes}); err != nil {
		w.T.Fatal(err)
	}
}

// expectProfile checks the client's join response, and the size of all its tokens.
func (p *testClient) expectProfile(metadata string, attributes map[string]string) {
	p.w.T.Helper()
	got := lastReceived(p, (*livekit.SignalResponse).GetJoin).GetParticipant()
	if got.GetMetadata() != metadata || !maps.Equal(got.GetAttributes(), attributes) {
		p.w.T.Errorf("the join has %d bytes of metadata (%.9q) and %d attributes, want %d (%.9q) and %d",
			len(got.GetMetadata()), got.GetMetadata(), len(got.GetAttributes()), len(metadata), metadata, len(attributes))
	}
	if n := len(p.refreshedToken()); n > maxToken {
		p.w.T.Errorf("the refreshed token has %d bytes", n)
	}
}

func signedToken(w *world, life time.Duration, change func(*auth.AccessToken)) string {
	t := auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetValidFor(life).SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r"})
	change(t)
	text, err := t.ToJWT()
	if err != nil {
		w.T.Fatal(err)
	}
	return text
}

var largeMetadata = strings.Repeat("m", 100_000)

func TestLargeProfileSurvivesAFullReconnect(t *testing.T) {
	forEachInterruption(t, func(w *world, _ *guest, ann *testClient, interrupt func()) {
		attributes := map[string]string{"a": strings.Repeat("a", 60_000), "b": "1"}
		w.setProfile(strings.Repeat("m", bridge.MaxMetadata-100), attributes)
		interrupt()
		ann.reconnect().expectProfile(strings.Repeat("m", bridge.MaxMetadata-100), attributes)
	})
}

func TestTokensOfAnySizeAreBounded(t *testing.T) {
	withPartStore(t, func(w *world, _ *partStore) {
		r := rand.New(rand.NewPCG(1, 2))
		text := func(most int) string { return strings.Repeat(string(`a"<`[r.IntN(3)]), 1+r.IntN(most>>r.IntN(4))) }
		for range 40 {
			name, metadata, attributes := text(bridge.MaxName), text(4000), map[string]string{"k": text(4000)}
			first := signedToken(w, time.Hour, func(t *auth.AccessToken) {
				t.SetName(name).SetMetadata(metadata).SetAttributes(attributes).SetRoomConfig(&livekit.RoomConfiguration{Metadata: text(4000)})
				t.GetGrants().Video.CanReceiveSensitiveData = []string{text(4000)}
			})
			ann := w.connect("ann", joinPath, first).reconnect()
			if ann.expectProfile(metadata, attributes); ann.participantNamed(name) == nil {
				w.T.Errorf("the name %q is lost", name)
			}
		}
	})
}

func TestLargeTokenSurvivesARestart(t *testing.T) {
	var refreshed string
	dispatch := &livekit.RoomAgentDispatch{AgentName: "a", Metadata: strings.Repeat("d", 9000)}
	withPartStore(t, func(w *world, _ *partStore) {
		ann := w.connect("ann", joinPath, signedToken(w, 48*time.Hour, func(t *auth.AccessToken) { t.SetAgents(dispatch) }))
		w.setProfile(largeMetadata, nil)
		_, _ = w.updateParticipant(&livekit.UpdateParticipantRequest{Identity: "ann", Permission: &livekit.ParticipantPermission{CanSubscribe: true}})
		refreshed = ann.refreshedToken()
	}, func(w *world, _ *partStore) {
		time.Sleep(47 * time.Hour) // virtual time
		x := w.worker("a", livekit.JobType_JT_ROOM)
		ann := w.connect("ann", joinPath, refreshed)
		ann.expectProfile(largeMetadata, nil)
		if lastReceived(ann, (*livekit.SignalResponse).GetJoin).GetParticipant().GetPermission().GetCanPublish() {
			w.T.Error("the permission to publish has returned")
		}
		if got := x.next().GetAvailability().GetJob().GetMetadata(); got != dispatch.GetMetadata() {
			w.T.Errorf("the job has %d bytes of metadata", len(got))
		}
	})
}

func TestLargeProfileSurvivesAMissedMove(t *testing.T) {
	withPartStore(t, func(w *world, _ *partStore) {
		ann := w.join("ann")
		w.guest("Olga", inOffice)
		w.setProfile(largeMetadata, nil)
		old := ann.refreshedToken()
		if err := w.moveWith("office", "ann", "office"); err != nil {
			w.T.Fatal(err)
		}
		settle()
		ann = w.connect("ann", joinPath, old)
		ann.expectJoinedRoom("office")
		ann.expectProfile(largeMetadata, nil)
	})
}

func TestLargeProfileDuringAnOutage(t *testing.T) {
	withPartStore(t, func(w *world, s *partStore) {
		ann := w.connect("ann", joinPath, signedToken(w, time.Hour, func(t *auth.AccessToken) {
			t.SetRoomConfig(&livekit.RoomConfiguration{Metadata: strings.Repeat("r", 9000)})
		}))
		w.setProfile(largeMetadata, nil)
		s.down.Store(true)
		if ann = w.connect("ann", resumePath, ann.refreshedToken()); lastReceived(ann, (*livekit.SignalResponse).GetReconnect) == nil {
			w.T.Fatal("the client could not resume")
		}
		time.Sleep(3 * time.Minute) // virtual time
		w.setProfile("new"+largeMetadata, nil)
		ann = ann.reconnect() // the room has the profile
		ann.expectProfile("new"+largeMetadata, nil)
		ann.do(`{"leave":{}}`)
		ann = ann.reconnect() // the node has the profile
		ann.expectProfile("new"+largeMetadata, nil)

		s.down.Store(false)
		time.Sleep(5 * time.Minute) // virtual time
		ann.do(`{"leave":{}}`)
		time.Sleep(time.Minute) // virtual time; the room ends
		ann = ann.reconnect()
		ann.expectProfile("new"+largeMetadata, nil)
		if got := lastReceived(ann, (*livekit.SignalResponse).GetJoin).GetRoom().GetMetadata(); len(got) != 9000 {
			w.T.Errorf("the room has %d bytes of metadata", len(got))
		}
	})
}

func TestOutageGivesNoProfileOfAnotherToken(t *testing.T) {
	withPartStore(t, func(w *world, s *partStore) {
		join := func(role string) *testClient {
			return w.connect("ann", joinPath, signedToken(w, time.Hour, func(t *auth.AccessToken) { t.SetMetadata(role + largeMetadata[:9000]) }))
		}
		first := join("guest")
		second := join("admin")
		s.down.Store(true)
		if w.acceptsToken(first.refreshedToken()) {
			w.T.Error("a join without its own metadata is accepted")
		}
		second.reconnect().expectProfile("admin"+largeMetadata[:9000], nil)
	})
}

func TestRestrictionsOutlastALostPart(t *testing.T) {
	var refreshed string
	kept := map[string]string{"bridge.cluster": "east", "bridge.account": "ann", bridge.AppAttrSites: "1"}
	withPartStore(t, func(w *world, s *partStore) {
		refreshed = w.connect("ann", joinPath, signedToken(w, time.Hour, func(t *auth.AccessToken) {
			t.SetAttributes(kept).SetAttributes(map[string]string{"a": largeMetadata[:9000]})
			t.SetRoomConfig(&livekit.RoomConfiguration{MaxParticipants: 2, Metadata: largeMetadata[:9000]})
		})).refreshedToken()
	}, func(w *world, s *partStore) {
		clear(s.all) // as after a restore
		ann := w.connect("ann", joinPath, refreshed)
		ann.expectProfile("", kept)
		if n := lastReceived(ann, (*livekit.SignalResponse).GetJoin).GetRoom().GetMaxParticipants(); n != 2 {
			w.T.Errorf("the room admits %d participants, want 2", n)
		}
	})
}

func TestSpellingsOfATokenShareTheirParts(t *testing.T) {
	withPartStore(t, func(w *world, s *partStore) {
		const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
		text := signedToken(w, time.Hour, func(t *auth.AccessToken) { t.SetMetadata(largeMetadata[:9000]) })
		end := len(text) - 1
		for unusedBits := range 4 {
			w.connect("ann", joinPath, text[:end]+string(alphabet[strings.IndexByte(alphabet, text[end])+unusedBits]))
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.all) != 1 {
			w.T.Errorf("%d tickets", len(s.all))
		}
	})
}

func TestStoredPartsAreBounded(t *testing.T) {
	withPartStore(t, func(w *world, s *partStore) {
		ann := w.join("ann")
		if w.setProfile("small", nil); s.writes.Load() != 0 {
			w.T.Error("a small token is stored")
		}
		for i := range 30 { // in three seconds
			w.setProfile(fmt.Sprint(i, largeMetadata), nil)
		}
		time.Sleep(time.Second) // virtual time
		w.setProfile("", map[string]string{"k": "v"})
		time.Sleep(20 * time.Minute) // virtual time
		if n := s.writes.Load(); n > 4 {
			w.T.Errorf("%d writes", n)
		}
		for range 3 {
			ann = ann.reconnect()
			ann.expectProfile(fmt.Sprint(29, largeMetadata), map[string]string{"k": "v"})
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.all) != 1 {
			w.T.Errorf("%d tickets", len(s.all))
		}
	})
}

func TestStoredPartsBelongToOneToken(t *testing.T) {
	withPartStore(t, func(w *world, s *partStore) {
		join := func(role string) *testClient {
			return w.connect("ann", joinPath, signedToken(w, time.Hour, func(t *auth.AccessToken) { t.SetMetadata(role + largeMetadata[:9000]) }))
		}
		first := join("guest")
		join("admin")
		first.reconnect().expectProfile("guest"+largeMetadata[:9000], nil)

		s.mu.Lock()
		clear(s.all) // as after a restore
		s.mu.Unlock()
		first.reconnect().expectProfile("", nil)
	})
}

func TestJobTokenIsBounded(t *testing.T) {
	withPartStore(t, func(w *world, _ *partStore) {
		x := w.worker("", livekit.JobType_JT_ROOM)
		w.join("ann")
		x.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{
			JobId: x.next().GetAvailability().GetJob().GetId(), Available: true, ParticipantIdentity: "bot", ParticipantMetadata: largeMetadata,
		}}})
		text := x.next().GetAssignment().GetToken()
		if len(text) > maxToken {
			w.T.Fatalf("the token has %d bytes", len(text))
		}
		w.connect("bot", joinPath, text).expectProfile(largeMetadata, nil)
	})
}
