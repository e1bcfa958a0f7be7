package guards

import (
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects"
)

// dialectTable lists a dialect's requests and describes how its clients behave.
type dialectTable struct {
	name             string
	configure        func(section any)                      // enables the features that its routes need
	enter            func(p *person)                        // joins the room, as far as the server allows
	pullsState       bool                                   // a client learns nothing about other participants until it sends a request
	react            func(p *person, frame string) []string // automatic replies of real clients; may be nil
	receivedData     func(p *person, text string) bool      // whether a data channel carried the text; may be nil
	routes           []route                                // requests that affect or reveal other participants
	idle             map[string]string                      // the remaining requests, each with the reason why it needs no route
	useInternalRooms func(p *person)                        // makes the dialect create its internal rooms, after enter; may be nil
	usesTokens       bool                                   // clients carry an operator's token, which opens rooms that require a credential
	neverModerates   bool                                   // clients cannot be given the moderator role
	asksConsentOnce  bool                                   // an answer also applies to later recordings
	create           func(p *person)                        // creates the resources
	resources        []resource                             // requests for stored objects that have an owner
}

// route is one request that affects other participants or reveals information about them.
type route struct {
	request                string // the dialect's name for it; text after two spaces distinguishes variants
	does                   []*action
	extraPermissions       bridge.Permissions // permissions that the dialect requires in addition to the action's
	peer                   bool               // needs a second client of the dialect
	shows                  bool               // shows the room to clients that may join, before they do
	follows                bool               // sends room events to clients that may join, unless they were kicked
	joins                  bool               // joins the room, which a kicked client may do again
	never                  bool               // must have no effect, for any sender
	refused                bool               // the dialect may refuse it even if the room model allows it
	needsModeratorPassword bool               // a moderator must have joined with the moderator password
	prepare                func(p *person)    // runs before the rule is applied
	do                     func(p *person)
}

// dialectTables holds the table of each dialect and of OpenTalk 2.8, by name.
var dialectTables = map[string]*dialectTable{
	"ahoy": ahoyTable(), "asn": asnTable(), "k3k": k3kTable(), "livekit": livekitTable(), "nkmedia": nkmediaTable(),
	"spreed": spreedTable(), "opentalk-2.8": openTalkTable(),
}

// TestGuards tests every route of every dialect under every rule.
func TestGuards(t *testing.T) {
	for name, l := range dialectTables {
		t.Run(name, func(t *testing.T) {
			for _, w := range append(commonRoutes(l), l.routes...) {
				t.Run(strings.ReplaceAll(w.request, "/", "|"), func(t *testing.T) { testRow(t, l, w) })
			}
		})
	}
}

// commonRoutes returns the routes that every dialect has: joining and receiving events.
func commonRoutes(l *dialectTable) []route {
	nothing := func(*person) {}
	if l.pullsState {
		return []route{{request: joinRequest, does: []*action{enters}, do: nothing}}
	}
	return []route{
		{request: joinRequest, does: []*action{enters, meets}, do: nothing},
		{request: "(is in the room)", does: []*action{hears}, do: nothing},
	}
}

// inBubble runs a test in parallel with others, on its own node and virtual clock.
func inBubble(t *testing.T, f func(n *node), edits ...func(*dialects.Env)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, edits...)
		defer n.close()
		f(n)
	})
}

// testRow tests one route under all rules. With -short, it takes a rule that allows the route, one that forbids it, and
// an eighth of the others, which differs between routes.
func testRow(t *testing.T, l *dialectTable, w route) {
	inBubble(t, func(n *node) {
		for _, d := range w.does {
			cells := map[bool][]string{}
			for i, r := range rules() {
				if r.guest && l.pullsState || r.needsCredential && l.usesTokens || r.moderator && l.neverModerates {
					continue // NkMEDIA has no guests, and LiveKit clients cannot join without a token
				}
				may, concerns := w.allowedUnder(r, d)
				sampled := len(cells[may]) == 0 || (i+len(w.request))%8 == 0
				if concerns && (sampled || !testing.Short()) {
					testCell(n, l, w, d, r, may)
					cells[may] = append(cells[may], r.name)
				}
			}
			n.t.Logf("%s:\n  yes: %s\n  no: %s", d.name, strings.Join(cells[true], "; "), strings.Join(cells[false], "; "))
		}
	})
}

// allowedUnder reports whether the route may perform an action under a rule, and whether the rule applies at all.
func (w route) allowedUnder(r rule, d *action) (may, concerns bool) {
	may, concerns = r.may(d, w.extraPermissions)
	switch {
	case d.outside && !r.lists,
		w.isJoin() && r.after != nil && !r.again, // the rule only applies to participants already in the room
		(w.joins || w.shows) && r.mayRejoin, (w.shows || w.follows) && r.full,
		w.refused && may:
		return false, false
	}
	return may && !w.never, concerns
}

// isJoin reports whether the route consists only of joining.
func (w route) isJoin() bool { return w.request == joinRequest }

const joinRequest = "(joins)"

// testCell tests one route under one rule.
func testCell(n *node, l *dialectTable, w route, d *action, r rule, may bool) {
	s := n.newFixture(l, r.room)
	defer s.close()
	s.prepareCell(w, d, r)
	if r.after != nil {
		r.after(s)
	}
	if err := s.winnie.do(bridge.Rename{Name: renamed}); err != nil {
		n.t.Error(err)
	}
	waitIdle()
	s.before = s.snapshot().Room
	s.winnie.clearEvents()
	if !r.blocksJoin {
		s.actor.mark()
	}
	logged := n.refusals.Load()
	if r.again || r.after == nil && w.isJoin() {
		s.actor.guest = r.asGuest || r.guest
		l.enter(s.actor)
	}
	w.do(s.actor)
	s.startMedia()
	refused := w.isJoin() && r.blocksJoin && !s.before.WaitingRoom
	if refused && dialectTables[l.name] == l && n.refusals.Load() == logged {
		n.t.Errorf("%s | %s: the refusal is not logged", l.name, r.name)
	}
	if done := d.done(s); done != may {
		n.t.Errorf("%s, %s | %s %s: %v, want %v%s", l.name, w.request, r.name, d.name, done, may, s.actor.recentFrames())
	}
}

// prepareCell joins the participants that a cell needs and runs its preparations.
func (s *fixture) prepareCell(w route, d *action, r rule) {
	s.actor.secret, s.actor.receiveOnly, s.actor.moderator, s.actor.guest = r.secret, r.receiveOnly, r.moderator, r.guest
	if w.needsModeratorPassword && r.moderator {
		s.actor.secret = string(s.spec.Secrets[bridge.Moderator])
	}
	if w.peer {
		s.joinPeer()
	}
	if r.before != nil {
		r.before(s)
	}
	if r.after != nil || !w.isJoin() {
		s.table.enter(s.actor)
	}
	if w.prepare != nil {
		w.prepare(s.actor)
		s.startMedia()
	}
	if d.setup != nil {
		d.setup(s)
	}
	if s.knut != nil {
		s.actor.vars["knut"] = s.knut.id().String()
	}
}

// joinPeer joins a second client of the dialect.
func (s *fixture) joinPeer() {
	s.peer = newPerson(s, "Piet")
	s.peer.guest = true
	s.peer.secret = string(s.spec.Secrets[bridge.Speaker])
	if s.spec.Invited || s.spec.Users {
		s.peer.secret = string(s.spec.Secrets[bridge.Moderator])
	}
	s.table.enter(s.peer)
	piet, _ := s.findByName("Piet")
	s.pietsID = piet.ID
}
