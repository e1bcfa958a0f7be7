package asn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// shows lists the participant states that asn clients can display.
const shows = bridge.ShowsMute | bridge.ShowsTalking | bridge.ShowsHands | bridge.ShowsWaiting | bridge.ShowsRecording | bridge.KeepsHand |
	bridge.ShowsWaitingNotices | bridge.NoObjection

// maxMemberships is the maximum number of parties on one connection. A user's client has one party; a gateway to
// many conferences should open one connection per conference.
const maxMemberships = 32

// join handles asnJoinConference.
func (c *caller) join(ctx context.Context, a *rose.JoinConferenceArgument) (outcome, error) {
	out, err := c.joinConference(ctx, a)
	if err != nil {
		c.server.env.LogRefusedJoin(c.remote(), bridge.RoomID(a.ConferenceID), failureOf(err).text)
	}
	return out, err
}

func (c *caller) joinConference(ctx context.Context, a *rose.JoinConferenceArgument) (outcome, error) {
	a.Contact = sanitizeContact(a.Contact)
	room, who, err := c.checkJoin(ctx, a)
	if err != nil {
		return outcome{}, err
	}
	if a.SessionToken != nil {
		ms, err := c.rejoin(ctx, room, a)
		if err != nil {
			return outcome{}, err
		}
		return outcome{value: ms.joinResult(ctx)}, nil
	}
	w, err := c.server.admit(ctx, room, who)
	if err != nil {
		return outcome{}, err
	}
	if w.create != nil {
		*w.create = c.server.env.WithTypedName(*w.create, a.ConferenceID)
	}
	switch {
	case slices.ContainsFunc(c.handler.memberships, func(t *membership) bool { return t.room.ID == room }):
		return outcome{}, fail(rose.Conflict, "this connection already has a party in this conference")
	case len(c.handler.memberships) >= maxMemberships:
		return outcome{}, fail(rose.TooMany, "this connection has reached the limit of %d parties", maxMemberships)
	}
	if err := errors.Join(rose.Check(a), checkPublishing(a.Media)); err != nil {
		return outcome{}, err
	}
	t, err := c.createMembership(ctx, a, who.account, w)
	if err != nil {
		return outcome{}, err
	}
	return outcome{value: t.joinResult(ctx)}, nil
}

// checkJoin validates the conference ID and the display name, and verifies the caller's identity.
func (c *caller) checkJoin(ctx context.Context, a *rose.JoinConferenceArgument) (room bridge.RoomID, who joiner, err error) {
	room, err = c.server.env.ParseName(ctx, a.ConferenceID)
	if err != nil {
		return "", who, err
	}
	if strings.TrimSpace(a.Contact.DisplayName) == "" {
		return "", who, fail(rose.DisplayNameMissing, "the display name is empty")
	}
	who, err = c.identifyJoiner(ctx, room, a)
	if who.claims != nil && who.claims.Conference != "" {
		room = who.claims.Conference // a token's ID keeps its spelling
	}
	return room, who, err
}

// createMembership joins the room as a new party.
func (c *caller) createMembership(ctx context.Context, a *rose.JoinConferenceArgument, who account, w admission) (_ *membership, err error) {
	h := c.handler
	nameFixed := c.server.checkHost(who.claims()) != nil
	if nameFixed && who.Name != "" {
		a.Contact.DisplayName = sanitizeLine(who.Name)
	}
	self := rose.ConferenceParty{
		Contact: a.Contact, Capabilities: withoutDuplicates(a.Capabilities), Properties: clientProperties(a.Properties), Media: []rose.PublishedMedia{},
	}
	if a.Image != nil {
		id, bad := c.server.storePartyImage(ctx, *a.Image)
		if bad == nil {
			self.ImageID = &id
		} else if bridge.CodeOf(bad) != bridge.Unavailable { // during an outage of the store, the party has no image
			return nil, bad
		}
		defer func() {
			if err != nil {
				c.server.deleteImage(ctx, id) // no party references the image
			}
		}()
	}
	text, err := marshalDetails(self)
	if err != nil {
		return nil, err
	}
	req := bridge.JoinRequest{
		Name: bridge.Truncate(a.Contact.DisplayName, bridge.MaxName), Kind: bridge.Guest, Dialect: Name,
		Shows: shows, Attrs: h.partyAttrs(text, self.ImageID),
	}
	req.ID = cmp.Or(h.formerParty.id, dialects.NewDatedID())
	req.Reconnects = h.formerParty.reconnects
	h.formerParty = formerParty{}
	if who.known() {
		req.User, req.Kind = who.User, bridge.Person
	}
	if !a.Publisher {
		req.Grant.Without = publishing
	}
	session, err := c.joinRoom(ctx, req, w)
	if err != nil {
		return nil, err
	}
	ms, err := c.server.newMembership(ctx, h, session)
	if err != nil {
		_ = h.conn.Leave(ctx, session, bridge.ByLoss)
		return nil, err
	}
	ms.self, ms.nameFixed = self, nameFixed
	ms.watchLogin(c.server.loginOf(who))
	if !a.Publisher {
		ms.restorable = ms.me.defaultPermissions() // the party may become a publisher later, if its role allows it
	}
	return ms, ms.startPublishing(ctx, a)
}

// startPublishing applies the join's media settings and opens the uplink. If that fails, the party leaves the
// room.
func (ms *membership) startPublishing(ctx context.Context, a *rose.JoinConferenceArgument) error {
	for _, s := range a.Media {
		ms.wants[s.MediaType] = sendSettings{off: s.Enabled != nil && !*s.Enabled, muted: s.Muted != nil && *s.Muted}
	}
	if !a.Publisher || ms.me.info().Can&publishing == 0 {
		return nil
	}
	if err := ms.newUplink(ctx); err != nil {
		_ = ms.handler.conn.Leave(ctx, ms.session, bridge.ByWish)
		ms.end(ctx)
		return err
	}
	return nil
}

// rejoin moves the party of a session token to this connection (PROTOCOL.md 3501).
func (c *caller) rejoin(ctx context.Context, room bridge.RoomID, a *rose.JoinConferenceArgument) (*membership, error) {
	id, ok := c.server.partyOf(*a.SessionToken)
	if !ok {
		c.reportInvalidToken()
		return nil, errNoParty
	}
	if err := errors.Join(rose.Check(a), checkPublishing(a.Media)); err != nil {
		return nil, err
	}
	ctx, cancel := detachedContext(ctx) // an interrupted takeover would lose the party
	defer cancel()
	ms, err := c.findMembership(a.SessionToken)
	switch {
	case err != nil:
		return nil, err
	case ms == nil:
		if ms, err = c.handler.takeOver(ctx, id, room); err != nil {
			if errors.Is(err, errNoParty) {
				err = c.handler.refuseRejoin(ctx, id, room)
			}
			return nil, err
		}
	case ms.room.ID != room:
		return nil, fail(rose.TokenInvalid, "the session token belongs to another conference")
	}
	ms.extendDeadline()
	if ms.rebuilt {
		ms.rebuilt = false
		begin := *a
		begin.Publisher = true // startPublishing still checks the permissions
		if err := ms.startPublishing(ctx, &begin); err != nil {
			return nil, err
		}
	}
	next := ms.self
	next.Contact, next.Capabilities, next.Properties = a.Contact, withoutDuplicates(a.Capabilities), clientProperties(a.Properties)
	if err := ms.updateOwnDetails(ctx, next); err != nil {
		return nil, err
	}
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	for _, d := range ms.downs {
		if err := c.handler.afterResponse(func() error { return d.resendOffer(context.WithoutCancel(ctx)) }); err != nil {
			return nil, err
		}
	}
	return ms, nil
}

// formerParty has the fields of bridge.JoinRequest with which a client continues an ended party.
type formerParty struct {
	id         bridge.ParticipantID
	reconnects time.Time
}

// refuseRejoin returns the error for the session token of an ended party, and prepares the connection's next join. After
// errNoParty a client joins again by itself, so a kick needs another error.
func (h *connHandler) refuseRejoin(ctx context.Context, id bridge.ParticipantID, room bridge.RoomID) error {
	earliest := time.Unix(1, 0) // the room knows the time of the party's last join
	if bridge.WasKicked(ctx, h.server.env.Host, room, id, earliest) {
		h.formerParty = formerParty{id: id}
		return fail(rose.Forbidden, "a moderator has removed you from the conference")
	}
	h.formerParty = formerParty{id: id, reconnects: dialects.FindCreation(id)}
	return errNoParty
}

// joinResult returns the result of asnJoinConference.
func (ms *membership) joinResult(context.Context) *rose.JoinConferenceResult {
	r := &rose.JoinConferenceResult{
		SessionToken: ms.token, PartyID: ms.id.String(), Role: ms.me.wireForm().Role,
		Room:    rose.ConferenceRoom{RoomID: string(ms.room.ID), Created: ms.room.Created},
		Parties: ms.parties(), KeepAliveTimeout: ms.server.cfg.KeepAlive.Milliseconds(), PublishID: ms.up.publishID(),
	}
	if ms.room.Title != "" {
		r.Room.Subject = &ms.room.Title
	}
	if id := ms.room.Attrs[attrImage]; id != "" {
		r.Room.ImageID = &id
	}
	if ms.server.env.ICE != nil {
		for _, s := range ms.server.env.ICE() {
			x := rose.ConferenceIceServer{URLs: s.URLs}
			if s.Username != "" {
				x.Username, x.Credential = &s.Username, new(bridge.Secret(s.Credential))
			}
			r.ICEServers = append(r.ICEServers, x)
		}
	}
	return r
}

// parties returns all parties of the room in the order of joining.
func (ms *membership) parties() []rose.ConferenceParty {
	all := make([]rose.ConferenceParty, 0, ms.members.Len()+1)
	for _, m := range ms.listMembers() {
		all = append(all, m.wireForm())
	}
	return all
}

// partyList handles asnGetPartyList. The list is consistent with the events sent so far.
func (ms *membership) partyList(context.Context, *rose.GetPartyListArgument) (*rose.GetPartyListResult, error) {
	if err := ms.flushChanges(); err != nil {
		return nil, err
	}
	return &rose.GetPartyListResult{Parties: ms.parties()}, nil
}

// keepAlive handles asnConferenceKeepAlive (PROTOCOL.md 10).
func (ms *membership) keepAlive(context.Context, *rose.ConferenceKeepAliveArgument) (*rose.ConferenceKeepAliveResult, error) {
	return &rose.ConferenceKeepAliveResult{KeepAliveTimeout: ms.server.cfg.KeepAlive.Milliseconds()}, nil
}

// leaveConference handles asnLeaveConference.
func (ms *membership) leaveConference(ctx context.Context, _ *rose.LeaveConferenceArgument) (*rose.LeaveConferenceResult, error) {
	ms.session.EndAdmission(ctx, bridge.EndAdmission{})
	err := ms.session.Leave(ctx, bridge.ByWish)
	ms.end(ctx)
	return new(rose.LeaveConferenceResult), err
}

// removeParty handles asnRemoveParty.
func (ms *membership) removeParty(ctx context.Context, a *rose.RemovePartyArgument) (*rose.RemovePartyResult, error) {
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	if !ms.me.moderates() {
		return nil, fail(rose.Forbidden, "only moderators may remove other parties")
	}
	m, err := ms.partyByID(a.PartyID)
	switch {
	case err != nil:
		return nil, err
	case m == ms.me:
		return nil, fail(rose.InvalidArgument, "a party cannot remove itself; use asnLeaveConference")
	}
	if err := rose.Check(a); err != nil {
		return nil, err
	}
	err = ms.session.Do(ctx, bridge.Kick{Target: m.info().ID, Reason: bridge.Truncate(deref(a.Reason), bridge.MaxName)})
	if bridge.CodeOf(err) == bridge.NotFound {
		err = fail(rose.PartyNotFound, "there is no such party in the room")
	}
	return new(rose.RemovePartyResult), err
}

// withoutDuplicates removes repeated capability numbers (PROTOCOL.md 9).
func withoutDuplicates(c rose.ConferenceCapabilities) rose.ConferenceCapabilities {
	numbers := make([]int64, 0, len(c.ClientCapabilities))
	for _, n := range c.ClientCapabilities {
		if !slices.Contains(numbers, n) {
			numbers = append(numbers, n)
		}
	}
	c.ClientCapabilities = numbers
	return c
}

// clientProperties returns the properties without those that the bridge sets.
func clientProperties(all []rose.StringPair) []rose.StringPair {
	return slices.DeleteFunc(slices.Clone(all), func(p rose.StringPair) bool {
		return p.Key == propertyDialect || p.Key == propertyAvatar || p.Key == propertyHand
	})
}

// trimAttribute removes the "a=" prefix of a candidate.
func trimAttribute(s string) string { return strings.TrimPrefix(s, "a=") }
