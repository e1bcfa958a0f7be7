package serve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/load"
	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/e2e/driver"
)

// arrivalRow is a kind of client.
type arrivalRow struct {
	name string
	// newClient returns the client's join, whose error is a *driver.Refused. A further call is a reload, during which
	// the old connection stays open if the client allows that.
	newClient func(v *visitor) (join func() error)
	refusals  []string // the codes for drain and load
	hasKey    bool     // the client proves its return from any address
}

var arrivalRows = []arrivalRow{
	{name: "ahoy", newClient: withoutKey("ahoy"), refusals: []string{"503"}},
	{name: "ahoy-key", newClient: newAhoyWithKey, refusals: []string{"503"}, hasKey: true},
	{name: "asn", newClient: withoutKey("asn"), refusals: []string{"503"}},
	{name: "k3k", newClient: withoutKey("k3k"), refusals: []string{"1013", "service_unavailable"}},
	{name: "k3k-resumption", newClient: newOpenTalkClient, refusals: []string{"1013", "service_unavailable"}, hasKey: true},
	{name: "livekit", newClient: newLiveKitClient, refusals: []string{"503"}, hasKey: true},
	{name: "nkmedia", newClient: newNkMediaClient, refusals: []string{"300001"}},
	{name: "spreed", newClient: newSpreedClient, refusals: []string{"unknown"}},
	{name: "view", newClient: newViewClient, refusals: []string{bridge.Unavailable.String()}, hasKey: true},
	{name: "companion", newClient: newCompanionClient, refusals: []string{"1013", "service_unavailable", "503"}, hasKey: true},
	{name: "caller", newClient: newCaller, refusals: []string{"503", refusedAfterPIN}, hasKey: true},
	{name: "caller-menu", newClient: newMenuCaller, refusals: []string{"503", refusedAfterPIN}, hasKey: true},
	{name: "whip", newClient: newEncoder, refusals: []string{"503"}},
}

// arrivalColumn is a state of a node, and the clients that it admits.
type arrivalColumn struct {
	name              string
	level             load.Level
	draining, hasPeer bool

	newMeeting, latecomer, reload bool
}

var arrivalColumns = []arrivalColumn{
	{name: "open", newMeeting: true, latecomer: true, reload: true},
	{name: "busy", level: load.Busy, latecomer: true, reload: true},
	{name: "full", level: load.Full, reload: true},
	{name: "draining", draining: true, hasPeer: true},
	{name: "draining last", draining: true, latecomer: true, reload: true},
}

func TestEveryDialectHasAnArrivalRow(t *testing.T) {
	for _, e := range all.List() {
		name := e.New().Name()
		if !slices.ContainsFunc(arrivalRows, func(r arrivalRow) bool { return r.name == name }) {
			t.Errorf("arrivalRows has no row for %s", name)
		}
	}
}

// runCell runs a subtest in virtual time.
func runCell(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { runVirtual(t, test) })
}

// TestArrivals checks which clients a node admits in each state.
func TestArrivals(t *testing.T) {
	for _, column := range arrivalColumns {
		for _, row := range arrivalRows {
			runCell(t, column.name+"/"+row.name, func(t *testing.T) {
				n := startArrivalNode(t, column.hasPeer)
				if slices.Contains([]string{"caller", "caller-menu", "ahoy-key"}, row.name) { // these clients create no room
					n.addRoom(t, row.name+"-new")
				}
				ann := n.startMeeting(t, row, row.name)
				n.setLevel(t, column.level)
				n.Drain(column.draining)
				n.newVisitor(t, row, row.name+"-new", "Ben", 3).expect(t, "a new meeting", column.newMeeting)
				n.newVisitor(t, row, row.name, "Carla", 4).expect(t, "a latecomer", column.latecomer)
				ann.expect(t, "a reload", column.reload)
				// Before the reload, a Spreed client without a name would pass for it.
				n.newVisitor(t, row, row.name, "Dan", 2).expect(t, "a stranger at Ann's address", column.latecomer)
			})
		}
	}
}

func TestClientWithAKeyReturnsToAFullNode(t *testing.T) {
	changes := map[string]func(*visitor){
		"rename": func(v *visitor) {
			v.moderate(bridge.Amend{Target: v.findSession().Self, Name: "Annie"})
			v.name = "Annie"
		},
		"move": func(v *visitor) {
			to := v.room + "-next"
			v.node.addRoom(v.t, to)
			v.moderate(bridge.Transfer{Target: v.findSession().Self, Room: bridge.RoomID(to)})
			wait(v.t, v.row.name+" has moved", func() bool { return len(v.node.sessionsIn(to)) > 0 })
		},
		"network-change": func(v *visitor) { v.host.Store(9) },
	}
	for name, change := range changes {
		for _, row := range arrivalRows {
			if !row.hasKey {
				continue
			}
			runCell(t, row.name+"-"+name, func(t *testing.T) {
				n := startArrivalNode(t, false)
				ann := n.startMeeting(t, row, row.name+"-"+name)
				n.setLevel(t, load.Full)
				change(ann)
				ann.expect(t, "a return after a "+name, true)
			})
		}
	}
}

// A trunk tries another node only if the INVITE is refused.
func TestBusyNodeDoesNotAnswerACallThatItMustRefuse(t *testing.T) {
	runCell(t, "no meeting and no other node", func(t *testing.T) {
		n := &arrivalNode{Server: newClusterWith(t, configureArrivals, "n0")[0]}
		n.addRoom(t, "new")
		n.setLevel(t, load.Busy)
		row := arrivalRow{newClient: newMenuCaller, refusals: []string{"503"}}
		n.newVisitor(t, row, "new", "Ben", 3).expect(t, "a call", false)
	})
	runCell(t, "the ID of a new meeting", func(t *testing.T) {
		n := &arrivalNode{Server: newClusterWith(t, configureArrivals, "n0")[0]}
		n.addRoom(t, "new")
		n.startMeeting(t, arrivalRows[0], "running")
		n.setLevel(t, load.Busy)
		row := arrivalRow{newClient: newCaller, refusals: []string{"503"}}
		n.newVisitor(t, row, "new", "Ben", 3).expect(t, "a call", false)
	})
}

// OpenTalk's page changes to a breakout room with a new connection.
func TestOpenTalkEntersABreakoutRoomOnAFullNode(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		n := startArrivalNode(t, false)
		ann := &openTalkPage{visitor: &visitor{t: t, node: n, room: "class", name: "Ann"}}
		ann.host.Store(2)
		noError(t, ann.enter(""))
		n.setLevel(t, load.Full)
		group := bridge.GroupPlan{Group: bridge.Group{Name: "One"}, Members: []bridge.ParticipantID{ann.findSession().Self}}
		ann.moderate(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{group}})
		breakouts, err := ann.conn.WaitBreakouts(t.Context())
		noError(t, err)
		for _, target := range []string{breakouts.Rooms[0].ID, ""} {
			ann.conn.Close()
			noError(t, ann.enter(target))
			noError(t, ann.connectMedia())
		}
	})
}

// arrivalNode is a node whose load depends only on its connections.
type arrivalNode struct {
	*Server
	calls callLog
}

func configureArrivals(c *config.Config) {
	limited(c)
	c.SIP.Listen, c.SIP.Address = "127.0.0.1:0", "127.0.0.1"
	c.Drain = config.Drain{Timeout: time.Hour}
}

func startArrivalNode(t *testing.T, hasPeer bool) *arrivalNode {
	c := free()
	if hasPeer {
		peer := newCluster(t, "n0")[0]
		c.Store, c.Cluster = peer.cfg.Store, peer.cfg.Cluster
		c.Cluster.Node, c.Cluster.Seeds = "n1", []string{peer.Ports().Gossip}
	}
	configureArrivals(&c)
	n := &arrivalNode{}
	n.Server = startWith(t, withStore(t, c), Options{Version: "test", Log: n.calls.newLogger()})
	wait(t, "the nodes are linked", func() bool { return !hasPeer || n.node.HasOtherNodes() && !n.node.IsJoining() })
	return n
}

// startMeeting creates a room, and returns its only participant.
func (n *arrivalNode) startMeeting(t *testing.T, row arrivalRow, room string) *visitor {
	n.addRoom(t, room)
	ann := n.newVisitor(t, row, room, "Ann", 2)
	ann.expect(t, "the first participant", true)
	return ann
}

func (n *arrivalNode) addRoom(t *testing.T, room string) {
	noError(t, n.access.Create(t.Context(), bridge.Spec{ID: bridge.RoomID(room)}))
}

func (n *arrivalNode) setLevel(t *testing.T, level load.Level) {
	n.AddLoad(map[load.Level]int{load.Busy: 76, load.Full: 91}[level])
	if got := n.monitor.load.Status(); got.Level != level {
		t.Fatalf("the load is %+v, want the level %v", got, level)
	}
}

func (n *arrivalNode) sessionsIn(room string) []bridge.LocalSession {
	return slices.DeleteFunc(n.rooms.Sessions(), func(s bridge.LocalSession) bool { return string(s.Room) != room })
}

// visitor is a person with one client.
type visitor struct {
	t          *testing.T // ends the client
	node       *arrivalNode
	row        arrivalRow
	room, name string
	host       atomic.Int32 // the last byte of its loopback address
	join       func() error
}

func (n *arrivalNode) newVisitor(t *testing.T, row arrivalRow, room, name string, host int32) *visitor {
	v := &visitor{t: t, node: n, row: row, room: room, name: name}
	v.host.Store(host)
	v.join = row.newClient(v)
	return v
}

func (v *visitor) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	return bubbleOf(v.t).clients.DialFrom(ctx, netip.AddrFrom4([4]byte{127, 0, 0, byte(v.host.Load())}), addr)
}

func (v *visitor) expect(t *testing.T, what string, admitted bool) {
	t.Helper()
	err := v.join()
	refusal, refused := errors.AsType[*driver.Refused](err)
	switch {
	case admitted && err != nil:
		t.Errorf("%s: %s is not admitted: %v", v.row.name, what, err)
	case !admitted && (!refused || !slices.Contains(v.row.refusals, refusal.Code)):
		t.Errorf("%s: %s gets %v, want one of the refusals %q", v.row.name, what, err, v.row.refusals)
	}
}

// findSession returns the session of a visitor that is alone in its room.
func (v *visitor) findSession() bridge.LocalSession {
	sessions := v.node.sessionsIn(v.room)
	if len(sessions) != 1 {
		v.t.Fatalf("%s has %d sessions", v.room, len(sessions))
	}
	return sessions[0]
}

func (v *visitor) moderate(c bridge.Command) {
	noError(v.t, bridge.RunCommands(v.t.Context(), v.node.rooms, bridge.RoomID(v.room), "admin", c))
}
