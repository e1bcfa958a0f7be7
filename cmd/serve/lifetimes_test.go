package serve_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/dialects/admin"
)

type roomKind string

const (
	configuredKind roomKind = "configured"
	keptKind       roomKind = "kept"
	userKind       roomKind = "user"
	clientKind     roomKind = "client"
)

func (k roomKind) isPermanent() bool { return k == configuredKind || k == keptKind }

// A lifetime reports whether a decision outlasts an event.
type lifetime func(roomKind, lifeEvent) bool

func forMeeting(_ roomKind, e lifeEvent) bool { return !e.endsMeeting }

// forRoom ends with "room close". The rooms of users and clients also end with their meeting, unless a guest waits.
func forRoom(k roomKind, e lifeEvent) bool {
	return !e.endsMeeting || e.holdsRoom || k.isPermanent() && !e.closesRoom
}

// forSettings is forRoom, but a waiting guest does not prolong it.
func forSettings(k roomKind, e lifeEvent) bool {
	e.holdsRoom = false
	return forRoom(k, e)
}

// forPasswords differs from forSettings in a client's room, which has no defined passwords to return to.
func forPasswords(k roomKind, e lifeEvent) bool {
	return forSettings(k, e) || k == clientKind && e.holdsRoom
}

// forDefinition lasts while the room is configured or stored. The API's DELETE deletes a kept room.
func forDefinition(k roomKind, e lifeEvent) bool {
	return forRoom(k, e) || k == configuredKind || k == userKind || k == keptKind && !e.deletesKept
}

// forOperatorData is forDefinition in the operator's rooms, and forMeeting in the others.
func forOperatorData(k roomKind, e lifeEvent) bool {
	return forMeeting(k, e) || k.isPermanent() && forDefinition(k, e)
}

// forever is the lifetime of an act that undoes another, which must never return.
func forever(roomKind, lifeEvent) bool { return true }

// A lifeEvent is a column of the table.
type lifeEvent struct {
	name                    string
	happen                  func(*lifeTable)
	endsMeeting, closesRoom bool
	deletesKept             bool
	holdsRoom               bool          // a waiting guest keeps the room open
	bystander               bool          // theColleague attends
	remoteWaiter            bool          // the clients use the owner, except for theColleague, who waits
	clustered               bool          // the rooms run on another node than their clients
	skips                   []roomKind    // to save time, where another column has the same path
	limit                   time.Duration // of the rooms
}

func lifeEvents() []lifeEvent {
	type table = *lifeTable
	return []lifeEvent{
		{name: "end for all", endsMeeting: true, happen: table.endForAll},
		{name: "standing empty", endsMeeting: true, happen: table.standEmpty},
		{name: "only a waiting guest", endsMeeting: true, holdsRoom: true, bystander: true, happen: table.leaveGuestWaiting},
		{name: "time limit", endsMeeting: true, limit: 10 * time.Second, happen: func(l table) { l.pass(12 * time.Second) }},
		{name: "room close", skips: []roomKind{userKind, clientKind}, endsMeeting: true, closesRoom: true, happen: table.closeRooms},
		{
			name: "DELETE", skips: []roomKind{userKind, clientKind},
			endsMeeting: true, closesRoom: true, deletesKept: true, happen: table.deleteRooms,
		},
		{name: "reload", happen: table.reloadTitles},
		{name: "crash", happen: func(l table) { l.crashFor(time.Second) }},
		{name: "crash after the end", skips: []roomKind{keptKind, clientKind}, endsMeeting: true, happen: func(l table) {
			l.endForAll()
			l.crashFor(time.Second)
		}},
		{name: "crash for a day", skips: []roomKind{configuredKind, clientKind}, endsMeeting: true, happen: func(l table) { l.crashFor(24 * time.Hour) }},
		{name: "crash while empty", endsMeeting: true, happen: func(l table) {
			for _, c := range l.clients {
				c.leave()
			}
			l.pass(2 * time.Second)
			l.crashFor(bridge.DefaultEmptyTimeout / 2)
			l.pass(bridge.DefaultEmptyTimeout / 2)
		}},
		{name: "restart with another title", happen: func(l table) {
			l.shutDown(l.edge)
			l.configureTitles()
			l.edge = l.startNode()
		}},
		{name: "handover", clustered: true, happen: func(l table) { l.moveRooms(func(n *virtualNode) { n.Drain(true) }) }},
		{name: "failover", skips: []roomKind{configuredKind, userKind}, clustered: true, happen: table.failOver},
		{name: "failover to a waiting guest", skips: []roomKind{keptKind, clientKind}, clustered: true, remoteWaiter: true, happen: table.failOver},
		{name: "departure of the actor", bystander: true, happen: func(l table) {
			for _, c := range l.cells {
				c.people[theChair].leave()
			}
		}},
	}
}

// TestLifetimes checks every act of lifeActs against every event, in four kinds of room. Each cell has its own room, and
// the cells of one event share a site.
func TestLifetimes(t *testing.T) {
	for column, e := range lifeEvents() {
		t.Run(e.name, func(t *testing.T) {
			// A federation costs time in every room, and gives each node a session inside.
			runColumn(t, e, column, lifeActs(), nil)
			runColumn(t, e, column, peeringActs(), idleFederation())
		})
	}
}

func runColumn(t *testing.T, e lifeEvent, column int, acts []lifeAct, servers []livekit.Settings) {
	runVirtualSite(t, e.clustered, func(v *virtualSite) {
		v.cfg.LiveKit = servers
		l := &lifeTable{virtualSite: v, event: e}
		for row, a := range acts {
			for i, k := range []roomKind{configuredKind, keptKind, userKind, clientKind} {
				sampled := !testing.Short() || (column+row)%16 == 4*i
				applies := !slices.Contains(e.skips, k)
				if a.variant {
					applies = (column+row)%4 == i
				}
				if sampled && (a.only == k || a.only == "" && applies) {
					l.addCell(a, k)
				}
			}
		}
		if len(l.cells) > 0 {
			l.run()
		}
	})
}

// idleFederation never connects: it imports nothing, and the peered rooms have no publishers.
func idleFederation() []livekit.Settings {
	remote := livekit.DefaultSettings()
	remote.Name, remote.URL, remote.Key, remote.Secret = "main", "ws://127.0.0.1:1", "key", "a secret of the server"
	remote.Import, remote.Export, remote.Rooms = false, "publishers", []string{"room-unpeer*"}
	return []livekit.Settings{remote}
}

// lifeTable is the site of one event.
type lifeTable struct {
	*virtualSite
	event lifeEvent
	cells []*lifeCell
	edge  *virtualNode // serves the clients and the operator
}

func (l *lifeTable) addCell(a lifeAct, k roomKind) *lifeCell {
	c := &lifeCell{lifeTable: l, act: a, kind: k, people: map[lifePerson]*virtualClient{}}
	c.room = bridge.RoomID(strings.ReplaceAll(a.name, " ", "-") + "." + string(k))
	l.cells = append(l.cells, c)
	if k == configuredKind {
		l.cfg.Rooms = append(l.cfg.Rooms, config.Room{Name: string(c.room), Settings: c.spec().Settings, Secrets: config.Secrets{Moderator: chairPassword}})
	}
	return c
}

func (l *lifeTable) startNodes() {
	l.edge = l.startNode()
	if l.event.clustered {
		l.edge = l.startNode()
		l.preferOldestNode()
	}
}

func (l *lifeTable) run() {
	l.startNodes()
	for _, c := range l.cells {
		c.open()
		c.act.do(c)
		if command := c.act.command(); command != "room" && !slices.Contains(c.sent, command) {
			l.Errorf("the row %q does not send %s", c.act.name, command)
		}
	}
	l.pass(2 * time.Second)
	l.event.happen(l)
	l.pass(time.Second)
	for _, c := range l.cells {
		if c.act.needsRoom {
			c.join(theEmployee)
		}
	}
	l.pass(2 * time.Second)
	for _, c := range l.cells {
		want := c.act.ended
		if c.act.lasts(c.kind, l.event) {
			want = c.act.holds
		}
		if got := c.act.observe(c); got != want {
			l.Errorf("%s, %s room: got %v, want %v", c.act.name, c.kind, got, want)
		}
	}
}

func (l *lifeTable) endForAll() {
	for _, c := range l.cells {
		c.moderate(bridge.CloseRoom{})
	}
}

func (l *lifeTable) standEmpty() {
	for _, c := range l.clients {
		c.leave()
	}
	l.pass(bridge.DefaultEmptyTimeout + time.Second)
}

func (l *lifeTable) leaveGuestWaiting() {
	for _, c := range l.cells {
		c.moderate(bridge.SendToWaiting{Target: c.id(theColleague)})
		for p, client := range c.people {
			if p != theColleague {
				client.leave()
			}
		}
	}
	l.pass(bridge.DefaultEmptyTimeout + time.Second)
	for _, c := range l.cells {
		if waiter := c.people[theColleague]; waiter.gone || !waiter.view.Waiting {
			l.Errorf("%s: the waiting participant has lost its place", c.room)
		}
	}
}

func (l *lifeTable) closeRooms() {
	for _, c := range l.cells {
		c.operate(http.MethodPost, "/close", struct{}{})
	}
}

func (l *lifeTable) deleteRooms() {
	for _, c := range l.cells {
		c.operate(http.MethodDelete, "", nil)
		if c.kind == keptKind {
			c.define()
		}
	}
}

const changedTitle = "Another title"

func (l *lifeTable) configureTitles() {
	for i := range l.cfg.Rooms {
		l.cfg.Rooms[i].Title = changedTitle
	}
}

// reloadTitles changes the title in the configuration, and as the owner of each user's room.
func (l *lifeTable) reloadTitles() {
	l.configureTitles()
	l.edge.Reconfigure(l.T, l.configure)
	service := schedule.New(mailed.Env{Store: l.edge.DB, Host: l.edge.Access})
	for _, c := range l.cells {
		if c.kind == userKind {
			_, err := service.ChangeRoom(l.Context(), schedule.Actor{Authorized: true}, c.room, func(r *persist.StoredRoom) error {
				r.Spec.Title = changedTitle
				return nil
			})
			l.must(err)
		}
		if (c.kind == userKind || c.kind == configuredKind) && c.show().Title != changedTitle {
			l.Errorf("%s: the title has not changed", c.room)
		}
	}
}

func (l *lifeTable) crashFor(d time.Duration) {
	l.crash(l.edge)
	l.pass(d)
	l.edge = l.startNode()
}

func (l *lifeTable) failOver() { l.moveRooms(func(n *virtualNode) { l.crash(n) }) }

func (l *lifeTable) moveRooms(evict func(owner *virtualNode)) {
	expectOwner := func(n *virtualNode) {
		for _, c := range l.cells {
			if !n.runs(c.room) {
				l.Fatalf("%s does not run on %s", c.room, n.Cluster.Self())
			}
		}
	}
	l.edge = l.nodes[1]
	expectOwner(l.nodes[0])
	evict(l.nodes[0])
	l.pass(virtualFailover)
	expectOwner(l.edge)
}

// A lifePerson is the evidence with which a client joins.
type lifePerson struct {
	name     string
	address  byte
	account  bridge.UserID
	browser  bridge.Secret
	link     bridge.GrantID // a personal one
	password bridge.Secret
}

const chairPassword = "the moderator password"

var (
	theChair     = lifePerson{name: "Chair", address: 1, account: "test:chair", password: chairPassword}
	theColleague = lifePerson{name: "Colleague", address: 2, account: "test:colleague"}
	theGuest     = lifePerson{name: "Guest", address: 3, browser: "the guest's browser"}
	theNeighbour = lifePerson{name: "Neighbour", address: 3}
	theStranger  = lifePerson{name: "Stranger", address: 4, browser: "the stranger's browser"}
	theEmployee  = lifePerson{name: "Employee", address: 5, account: "test:employee"}
	theInvitee   = lifePerson{name: "Invitee", address: 6, link: "personal"}
)

func (p lifePerson) elsewhere() lifePerson {
	p.address += 100
	return p
}

// lifeCell is the room of one act.
type lifeCell struct {
	*lifeTable
	act    lifeAct
	kind   roomKind
	room   bridge.RoomID
	people map[lifePerson]*virtualClient
	group  bridge.Group // in which all persons meet; zero: the main room
	sent   []string     // the names of the moderator's commands
	ends   time.Time
}

func (c *lifeCell) spec() bridge.Spec {
	return bridge.Spec{
		ID: c.room, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: chairPassword},
		Settings: bridge.Settings{Default: bridge.Speaker, Max: 20, KeepChat: 10, Limit: c.event.limit, WaitingRoom: c.act.waitingRoom},
	}
}

func (c *lifeCell) define() {
	switch spec := c.spec(); c.kind {
	case keptKind:
		settings := admin.Settings{Settings: spec.Settings, Limit: spec.Limit.String()}
		in := admin.Spec{ID: string(c.room), Keep: true, Settings: settings, Secrets: map[string]string{"moderator": chairPassword}}
		c.must(c.edge.call(http.MethodPost, "rooms", in, nil))
	case userKind:
		owner, err := c.edge.DB.Accounts().LogIn(c.Context(), persist.Account{ID: persist.AccountOf(theChair.account), User: theChair.account})
		c.must(err)
		r := schedule.NewRoom(owner.ID, spec.Settings)
		r.Spec.ID, r.Spec.Secrets, r.Spec.HidesEarlierChat = spec.ID, spec.Secrets, true
		c.must(c.edge.DB.Rooms().Create(c.Context(), r))
	}
}

// open starts the meeting.
func (c *lifeCell) open() {
	c.define()
	if c.event.remoteWaiter {
		c.edge = c.nodes[0]
	}
	c.enter(theChair)
	if c.act.inGroup {
		c.openGroup()
	}
	switch {
	case c.event.bystander:
		c.enter(theColleague)
	case c.event.remoteWaiter:
		c.edge = c.nodes[1]
		c.moderate(bridge.SendToWaiting{Target: c.enter(theColleague)})
		c.edge = c.nodes[0]
	}
}

func (c *lifeCell) request(p lifePerson) bridge.JoinRequest {
	req := bridge.JoinRequest{
		Room: c.room, Name: p.name, User: p.account, Key: p.browser, Secret: p.password, Dialect: "test",
		Remote: netip.AddrFrom4([4]byte{192, 0, 2, p.address}), Shows: bridge.ShowsWaiting | bridge.ShowsMute,
	}
	if p.account == "" {
		req.Kind = bridge.Guest
	}
	if c.kind == userKind || p.link != "" {
		req.Grant = bridge.Grant{Kind: bridge.GrantInvitation, ID: p.link}
		req.Grant.Invitee = req.Grant.InvitedGuest()
	}
	if c.kind == clientKind {
		req.Create = new(c.spec())
	}
	return req
}

// connect replaces a person's connection, as a reload of the page does.
func (c *lifeCell) connect(p lifePerson) (_ *virtualClient, err error) {
	c.people[p].leave()
	c.people[p], err = c.edge.join(c.request(p))
	return c.people[p], err
}

func (c *lifeCell) check(err error) {
	if c.Helper(); err != nil {
		c.Fatalf("%s: %v", c.room, err)
	}
}

func (c *lifeCell) join(p lifePerson) *virtualClient {
	c.Helper()
	client, err := c.connect(p)
	c.check(err)
	c.moveToGroup(client)
	return client
}

// enter joins, and passes the waiting room if there is one.
func (c *lifeCell) enter(p lifePerson) bridge.ParticipantID {
	if client := c.join(p); client.At.Waiting {
		c.moderate(bridge.Admit{Target: c.id(p), OK: true})
		c.check(client.Do(c.Context(), bridge.Enter{}))
	}
	return c.id(p)
}

func (c *lifeCell) id(p lifePerson) bridge.ParticipantID { return c.people[p].At.Self.ID }

func (c *lifeCell) moderate(commands ...bridge.Command) {
	c.Helper()
	for _, command := range commands {
		c.sent = append(c.sent, reflect.TypeOf(command).Name())
		c.check(c.people[theChair].Do(c.Context(), command))
	}
}

func (c *lifeCell) operate(method, path string, in any) {
	c.Helper()
	c.must(c.edge.call(method, "rooms/"+string(c.room)+path, in, nil))
}

func (c *lifeCell) show() (r admin.Room) {
	c.must(c.edge.call(http.MethodGet, "rooms/"+string(c.room), nil, &r))
	return r
}

func (c *lifeCell) listBans() []bridge.BanRecord {
	at, err := bridge.ReadRoom(c.Context(), c.edge.Access, c.room, bridge.AccessService)
	c.check(err)
	return *at.Bans
}

// tryJoin returns "inside", "waits" or the code of the refusal.
func (c *lifeCell) tryJoin(p lifePerson) any {
	switch client, err := c.connect(p); {
	case err != nil:
		return bridge.CodeOf(err)
	case client.At.Waiting:
		return "waits"
	}
	return "inside"
}

// tryCommand returns "accepted" or the code of the refusal.
func (c *lifeCell) tryCommand(client *virtualClient, command bridge.Command) any {
	if err := client.Do(c.Context(), command); err != nil {
		return bridge.CodeOf(err)
	}
	return "accepted"
}

// tryMicrophone publishes live audio, and returns its state in the admin API.
func (c *lifeCell) tryMicrophone(p lifePerson) string {
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}
	err := c.join(p).Do(c.Context(), bridge.Publish{Publication: pub})
	if client := c.people[p]; client.Room() != c.room {
		return c.readGroupMicrophone(client)
	}
	for _, shown := range c.show().Participants {
		if shown.ID == c.id(p).String() && len(shown.Streams) == 1 {
			return shown.Streams[0].Audio
		}
	}
	return fmt.Sprint("no stream: ", err)
}
