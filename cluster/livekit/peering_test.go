package livekit

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// peeringFixture is a peering without connections, in a room with the LiveKit client Ann. The test acts as the actor.
type peeringFixture struct {
	*peering
	t   *testing.T
	ann *bridge.Session
}

func newPeeringFixture(t *testing.T, settings bridge.Settings) peeringFixture {
	local := bridge.NewLocal(bridge.LocalConfig{})
	t.Cleanup(func() { _ = local.Close(context.Background()) })
	r := newRoom(&Federation{ctx: t.Context(), log: quietLog(), cfg: Config{Cluster: "here", Host: local, Local: local}}, "room")
	f := peeringFixture{t: t, peering: newPeering(r, desiredPeering{server: &server{Settings: Settings{Name: "there", Import: true}}})}
	r.peerings["there"], f.ann = f.peering, f.join(bridge.JoinRequest{Create: &bridge.Spec{Settings: settings}})
	r.joinHidden()
	return f
}

func (f peeringFixture) join(req bridge.JoinRequest) *bridge.Session {
	f.t.Helper()
	req.Room, req.Dialect = "room", dialect
	s, err := f.room.federation.cfg.Host.Join(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

func (f peeringFixture) importMember(p participantInfo) *bridge.Session {
	user, grant := p.identify("there", true)
	defer f.room.readEvents()
	return f.join(bridge.JoinRequest{ID: participantID("there", p.identity), Kind: bridge.Federated, User: user, Grant: grant, Attrs: p.localAttrs("there")})
}

// received returns the data with a topic that Ann has received since the last call.
func (f peeringFixture) received(topic string) (all []string) {
	events, _ := f.ann.Drain(f.t.Context())
	for _, e := range events {
		if d, ok := e.(bridge.Data); ok && d.Topic == topic {
			all = append(all, catalog.English().Format(d.AsNotice()))
		}
	}
	return all
}

func filePacket(from string, to bridge.ParticipantID, index int) inboundPacket {
	chunk := &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{ChunkIndex: uint64(index), Content: make([]byte, chunkSize)}}
	return inboundPacket{dataPacket{DataPacket: &livekit.DataPacket{ParticipantIdentity: from, Value: chunk}}, to, time.Now(), nil}
}

func TestAccessReportEnds(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	f.applyAccess(accessReport{Ready: true, Open: true})
	for _, age := range []time.Duration{repeatTime, 2 * accessTime} {
		f.tick(time.Now().Add(age))
		if f.updateRules(); f.rules.Load().Open != (age < accessTime) {
			t.Errorf("after %v the rules are %+v", age, f.rules.Load())
		}
	}
	f.roster = &roster{stop: func() {}}
	f.room.stop()
	f.endRoster(false)
	if got := f.received(topicAccess); !slices.Equal(got, []string{`{"server":"there"}`}) {
		t.Errorf("the last reports are %q", got)
	}
}

// A file that starts before its sender is announced reaches a slow client completely and in order.
func TestPacketsArePaced(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	var got []string
	const total = 400
	for i := range total {
		if i == total/2 {
			f.importMember(participantInfo{identity: "lucy"})
		}
		for in := filePacket("lucy", f.ann.At.Self.ID, i); !f.importPacket(in); {
			got = append(got, f.received(topicPacket)...)
		}
	}
	if len(got) == 0 {
		t.Error("the sender never had to wait")
	}
	if got = append(got, f.received(topicPacket)...); len(got) != total {
		t.Fatalf("%d of %d packets arrived", len(got), total)
	}
	for i, raw := range got {
		if p := new(livekit.DataPacket); proto.Unmarshal([]byte(raw), p) != nil || p.GetStreamChunk().GetChunkIndex() != uint64(i) {
			t.Fatalf("packet %d is out of order", i)
		}
	}
}

func TestEarlyPacketsPerRecipient(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	ann, ben, dropped := f.ann.At.Self.ID, bridge.NewParticipantID(), &f.room.federation.count.dropped
	for i := range maxEarlyPackets {
		f.importPacket(filePacket("lucy", ann, i))
	}
	old := filePacket("lucy", ben, 0)
	old.at = old.at.Add(-2 * earlyTime)
	if f.importPacket(old); dropped.Load() != 0 {
		t.Error("Ben's packet evicted one of Ann's")
	}
	if f.deliverEarlyPackets(ben); dropped.Load() != 1 {
		t.Error("the expired packet was not counted")
	}
}

func TestUnsentChatIsReported(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	one := &puppet{id: f.ann.At.Self.ID, done: make(chan struct{})}
	one.stop, f.puppets[one.id] = func() { close(one.done) }, one
	one.outbox.push(outgoing{text: "hello"})
	f.room.stop()
	f.close()
	f.room.federation.tasks.Wait()
	if got := f.received(bridge.TopicNotice); len(got) != 1 || !strings.HasPrefix(got[0], "Your message was not delivered to the other server: ") {
		t.Errorf("the notices are %q", got)
	}
}

func TestBansOutlastTheActor(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	f.room.do(bridge.Kick{Target: f.importMember(participantInfo{identity: "eve"}).At.Self.ID, Ban: true})
	if f.room.readEvents(); !f.roomView().guarded {
		t.Error("the room is open after a ban")
	}
	if f.room.joinHidden(); !f.roomView().guarded {
		t.Error("the room is open for a new actor")
	}
	f.room.do(bridge.LiftBans{})
	if f.room.readEvents(); f.roomView().guarded {
		t.Error("the room is guarded after the bans were lifted")
	}
}

func TestBanOutlastsAGuestsName(t *testing.T) {
	f := newPeeringFixture(t, bridge.Settings{})
	join := func(name, addr string) (*bridge.Session, error) {
		attrs := f.originAttrs(bridge.Participant{ID: bridge.NewParticipantID(), Name: name, Remote: netip.MustParseAddr(addr)})
		user, grant := participantInfo{identity: "~" + name, attrs: attrs}.identify("there", true)
		return f.room.federation.cfg.Host.Join(t.Context(), bridge.JoinRequest{Room: f.room.id, Kind: bridge.Federated, User: user, Grant: grant})
	}
	eve, err := join("Eve", "192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	f.room.do(bridge.Kick{Target: eve.At.Self.ID, Ban: true})
	for _, name := range []string{"Eve", "Eva", ""} {
		if _, err := join(name, "192.0.2.1"); bridge.CodeOf(err) != bridge.Banned {
			t.Errorf("as %q: %v", name, err)
		}
	}
	if _, err := join("Eve", "192.0.2.2"); err != nil {
		t.Errorf("a namesake: %v", err)
	}
}

// Only an account's pseudonym restores privileges, and only if a server has set it.
func TestPseudonymPrivileges(t *testing.T) {
	for _, c := range []struct {
		prefix, attr string
		keeps        bool
	}{{"~", attrAccount, true}, {"~", attrGuest, false}, {"client", attrAccount, false}} {
		f, attrs := newPeeringFixture(t, bridge.Settings{WaitingRoom: true}), map[string]string{c.attr: "pseudonym"}
		first := f.importMember(participantInfo{identity: c.prefix + "1", attrs: attrs})
		f.room.do(bridge.Admit{Target: first.At.Self.ID, OK: true})
		if err := first.Do(t.Context(), bridge.Enter{}); err != nil {
			t.Fatal(err)
		}
		if waits := f.importMember(participantInfo{identity: c.prefix + "2", attrs: attrs}).At.Waiting; waits == c.keeps {
			t.Errorf("%+v: waiting is %v", c, waits)
		}
	}
}

func TestForgedNotices(t *testing.T) {
	var got []string
	r := &roster{cluster: "here", count: new(counts), notifyLocal: func(n bridge.Notice, _ []bridge.ParticipantID) { got = append(got, n.Text) }}
	ann, now := bridge.NewParticipantID(), time.Now()
	for _, key := range []string{"", "unknown", "client", "observer"} {
		r.handleNotice(nodeMessage{To: ann, Text: key, Key: signNotice(key, "1", puppetIdentity("here", ann), key)}, now)
	}
	r.handleNotice(nodeMessage{To: ann, Text: "replayed", Key: signNotice("observer", "1", "eve", "replayed")}, now)
	r.listing = map[string]*livekit.ParticipantInfo{}
	for _, key := range []string{"", "client", "observer"} {
		can := &livekit.ParticipantPermission{Hidden: true, CanUpdateMetadata: key == "client"}
		r.listing[key] = &livekit.ParticipantInfo{Permission: can, Attributes: map[string]string{attrNoticeKey: key}}
	}
	if r.deliverSignedNotices(now.Add(2 * listTime)); !slices.Equal(got, []string{"observer"}) || r.count.dropped.Load() != 4 {
		t.Errorf("delivered %q, and dropped %d", got, r.count.dropped.Load())
	}
}
