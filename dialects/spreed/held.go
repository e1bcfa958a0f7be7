package spreed

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/spreed/wire"
)

// heldCalls sets up a page's manual calls again after either side has lost its node (PROTOCOL.md 14.15). A page accepts
// an offer without ringing only while it is in a call. So before its last call ends, it is made to call a placeholder.
type heldCalls struct {
	meeting     *meeting
	peers       []string // the Ids of the interrupted calls
	names       []string // of the lost members of other dialects; nil if the store has supplied the peers
	placeholder string   // an Id; empty if there is none
	dialled     bool     // the page has called the placeholder, so its user had not hung up
	stop        func()   // cancels the expiry; may be nil
}

func (hc *heldCalls) enabled() bool {
	h := hc.meeting.handler
	return h.isPage() && !h.wantsSessionEvents && !hc.meeting.key.automatic()
}

// ticket returns the key of the stored calls, or "" if they are not stored.
func (hc *heldCalls) ticket() bridge.Secret {
	m, h := hc.meeting, hc.meeting.handler
	if h.env.Store == nil || !h.isPage() || !m.mayCallDirectly() {
		return ""
	}
	return bridge.Secret(h.ids.mac("spreed-calls", []byte(h.id+m.key.String())))
}

// save stores the Ids of the page's calls for the node to which it may have to reconnect.
func (hc *heldCalls) save(ctx context.Context) {
	ticket, h := hc.ticket(), hc.meeting.handler
	if ticket == "" {
		return
	}
	ids := slices.Clone(hc.peers)
	for _, l := range hc.meeting.calls.order {
		if l.state == stateNegotiated && !slices.Contains(ids, l.remote.id) { // restore would make the page dial a repeated Id
			ids = append(ids, l.remote.id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	value := strings.Join(append(ids, hc.placeholder), " ")
	if err := h.env.Store.Tickets().Put(ctx, persist.TicketSession, ticket, []byte(value), time.Now().Add(storedCallsLife)); err != nil {
		h.conn.Log.Warn("could not store a client's calls; they will not survive a restart", "err", err)
	}
}

// restore holds and ends the stored calls of a returning page.
func (hc *heldCalls) restore(ctx context.Context) error {
	ticket, h := hc.ticket(), hc.meeting.handler
	if ticket == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	value, err := h.env.Store.Tickets().Get(ctx, ticket)
	if err != nil {
		return h.ignoreRefusal(err)
	}
	defer hc.save(ctx)
	for id := range strings.FieldsSeq(string(value)) {
		if isVirtualID(id) {
			hc.meeting.privacy.knowsPublic = true
		}
		if err := hc.hold(id, true); err != nil {
			return err
		}
		if err := h.sendByeFrom(id); err != nil {
			return err
		}
	}
	return nil
}

// onLeft holds the call with a member that has left without hanging up.
func (hc *heldCalls) onLeft(ctx context.Context, e bridge.Left) error {
	cs := &hc.meeting.calls
	l := cs.conns[e.P.ID]
	if l == nil || l.state != stateNegotiated || e.Reason != bridge.ByLoss && e.Reason != bridge.ByShutdown {
		return nil
	}
	if l.remote.virtual() && hc.enabled() && len(hc.names) < maxConference {
		hc.names = append(hc.names, e.P.Name)
	}
	defer hc.save(ctx) // this node may be the next to go, before the page has called the placeholder
	return hc.hold(l.remote.id, len(cs.conns) == 1)
}

// placeholderPrefix sorts above the Ids of sessions, and differs from that of virtual members.
const placeholderPrefix = "|"

// hold records a call that is about to be ended. last is true if it may be the page's last one.
func (hc *heldCalls) hold(id string, last bool) error {
	if !hc.enabled() {
		return nil
	}
	isNewPeer := !strings.HasPrefix(id, placeholderPrefix) && !slices.Contains(hc.peers, id)
	if isNewPeer && len(hc.peers) < maxConference {
		hc.peers = append(hc.peers, id)
	}
	if hc.stop != nil {
		hc.stop()
	}
	hc.stop = hc.meeting.handler.after(holdTime, func(context.Context) error { return hc.release() })
	if !last {
		return nil
	}
	hc.placeholder = cmp.Or(hc.placeholder, placeholderPrefix+rand.Text())
	return hc.sendConference(id, hc.placeholder)
}

// sendConference turns the page's only call, with ids[0], into a conference. The page calls the other Ids.
func (hc *heldCalls) sendConference(ids ...string) error {
	doc := wire.Conference{ID: hc.meeting.key.String(), Type: wire.TypeConference, Conference: ids}
	return hc.meeting.handler.sendFrom(ids[0], doc)
}

func (hc *heldCalls) isPlaceholder(id string) bool { return id != "" && id == hc.placeholder }

// isEcho reports whether an offer is the page's attempt to replace a dead call, which the server has ended meanwhile.
func (hc *heldCalls) isEcho(x *member, d wire.Description) bool {
	return hc.placeholder != "" && !hc.dialled && d.Conference != "" && slices.Contains(hc.peers, x.id)
}

// omitFromConference removes the held calls from another page's Conference document. The page would dial them, and its
// offer would collide with the server's. Other documents are returned unchanged.
func (hc *heldCalls) omitFromConference(doc json.RawMessage) any {
	var c wire.Conference
	if len(hc.peers) == 0 || json.Unmarshal(doc, &c) != nil || c.Type != wire.TypeConference {
		return doc
	}
	c.Conference = slices.DeleteFunc(c.Conference, func(id string) bool { return slices.Contains(hc.peers, id) })
	return c
}

// onDialled handles the page's offer to the placeholder.
func (hc *heldCalls) onDialled(ctx context.Context) error {
	if hc.dialled {
		return nil
	}
	hc.dialled = true
	for _, x := range hc.meeting.listVisible() {
		if err := hc.onPresent(ctx, x); err != nil {
			return err
		}
	}
	return nil
}

// awaits reports whether a held call can continue with a member. Members of other dialects may return with new Ids, and
// a call with any of them extends to all.
func (hc *heldCalls) awaits(x *member) bool {
	cs := &hc.meeting.calls
	inCall := hc.dialled || len(cs.order) > 0 && cs.order[0].state == stateNegotiated
	switch {
	case !inCall || cs.conns[x.ID] != nil:
		return false
	case !x.virtual():
		return slices.Contains(hc.peers, x.id)
	case hc.names != nil && !slices.Contains(hc.names, x.Name) && !slices.Contains(hc.peers, x.id):
		return false // a new visitor
	}
	return slices.ContainsFunc(hc.peers, isVirtualID) && !slices.ContainsFunc(cs.order, func(l *peerConn) bool { return l.remote.virtual() })
}

func isVirtualID(id string) bool { return strings.HasPrefix(id, virtual) }

// onPresent continues a held call with a member of another dialect, or proposes that to a Spreed member's handler.
func (hc *heldCalls) onPresent(ctx context.Context, x *member) error {
	switch {
	case !hc.awaits(x):
		return nil
	case x.virtual():
		return hc.sendOffer(ctx, x)
	}
	return hc.meeting.handler.ignoreRefusal(hc.meeting.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicHeld}))
}

// onHeldByPeer continues a call that both sides hold.
func (hc *heldCalls) onHeldByPeer(ctx context.Context, x *member) error {
	if !hc.awaits(x) {
		return nil
	}
	if err := hc.onPresent(ctx, x); err != nil {
		return err
	}
	return hc.sendOffer(ctx, x)
}

// sendOffer adds a member to the page's running call.
func (hc *heldCalls) sendOffer(ctx context.Context, x *member) error {
	if x.virtual() && !slices.Contains(hc.peers, x.id) {
		hc.meeting.privacy.knowsPublic = false // it may be another person
	}
	hc.peers = slices.DeleteFunc(hc.peers, func(id string) bool { return id == x.id || x.virtual() && isVirtualID(id) })
	cs := &hc.meeting.calls
	others := cs.sessionIDs(func(o *member) bool { return cs.conns[o.ID] != nil })[1:]
	if hc.dialled {
		others = append(others, hc.placeholder)
	}
	if len(others) == 1 {
		cs.conference = hc.meeting.key.String()
		if err := hc.sendConference(others[0]); err != nil {
			return err
		}
	}
	return cs.sendOffer(ctx, x, cs.conference)
}

// endPlaceholder ends the page's call with the placeholder, if there is one.
func (hc *heldCalls) endPlaceholder() error {
	id := hc.placeholder
	if id == "" {
		return nil
	}
	hc.placeholder, hc.dialled = "", false
	if cs := &hc.meeting.calls; len(cs.order) < 2 {
		cs.conference = "" // the page also discards the id
	}
	return hc.meeting.handler.sendByeFrom(id)
}

// release gives the held calls up.
func (hc *heldCalls) release() error {
	hc.peers, hc.names = nil, nil
	hc.meeting.scheduleReview()
	return hc.endPlaceholder()
}
