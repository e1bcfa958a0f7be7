package asn

import (
	"bytes"
	"context"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// withDetails returns a party with the contact and the properties of the argument, where it has them.
func withDetails(p rose.ConferenceParty, a *rose.ConfigurePublishingArgument) (rose.ConferenceParty, error) {
	if a.Contact != nil {
		if p.Contact = sanitizeContact(*a.Contact); strings.TrimSpace(p.Contact.DisplayName) == "" {
			return p, fail(rose.DisplayNameMissing, "the display name is empty")
		}
	}
	if a.Properties != nil {
		p.Properties = clientProperties(a.Properties)
	}
	return p, nil
}

// marshalDetails returns the value of attrParty. It leaves room for the attribute names and the avatar's URL.
func marshalDetails(p rose.ConferenceParty) (string, error) {
	const reserve = 512 // bytes
	text := rose.JSON.Marshal(&p)
	if len(text) > bridge.MaxAttrs-reserve {
		return "", fail(rose.TooLarge, "contact, capabilities and properties are too large")
	}
	return string(text), nil
}

// updateDetails changes the party's contact, capabilities, properties and image.
func (t *membership) updateDetails(ctx context.Context, next rose.ConferenceParty) error {
	text, err := marshalDetails(next)
	if err != nil {
		return err
	}
	old := t.self
	if name := truncate(next.Contact.DisplayName, bridge.MaxName); name != t.me.info().Name && name != truncate(old.Contact.DisplayName, bridge.MaxName) {
		if err := t.session.Do(ctx, bridge.Rename{Name: name}); err != nil {
			return err
		}
	}
	if text != t.me.info().Party {
		if err := t.session.Do(ctx, bridge.SetAttrs{Attrs: t.s.partyAttrs(text, next.ImageID)}); err != nil {
			return err
		}
	}
	t.self = next
	if old.ImageID != nil && next.ImageID != nil && *old.ImageID != *next.ImageID {
		t.d.deleteImage(ctx, *old.ImageID)
	}
	return t.up.publish(ctx) // unpublishes media whose capability was removed
}

// changesDetails reports whether an argument changes the contact, the properties or the image.
func changesDetails(a *rose.ConfigurePublishingArgument) bool {
	return a.Contact != nil || a.Properties != nil || a.Image != nil
}

// mayChangeDetails reports whether a moderator may change the details of other parties.
func (m *member) mayChangeDetails() bool {
	return m.info().Dialect == Name && m.info().Can.Has(bridge.Managing)
}

// checkDetailsOf checks that this moderator can make the argument's changes to another party's details.
func (t *membership) checkDetailsOf(m *member, a *rose.ConfigurePublishingArgument) error {
	switch {
	case a.Capabilities != nil:
		return fail(rose.InvalidArgument, "only a party's own client can announce its capabilities")
	case !changesDetails(a):
		return nil
	case !t.me.mayChangeDetails():
		return fail(rose.Forbidden, "you are not allowed to change other parties")
	case m.info().Dialect != Name:
		return fail(rose.InvalidArgument, "cannot change the contact, properties or image of a party of another dialect")
	}
	return nil
}

// detailsTimeout is how long a moderator's call waits for the target to adopt new details.
const detailsTimeout = 2 * time.Second

// changeDetailsOf changes another asn party's details. Only a participant itself can change its name and
// attributes, so the target's membership does that on receiving a moderatorChange.
func (t *membership) changeDetailsOf(ctx context.Context, m *member, a *rose.ConfigurePublishingArgument) error {
	if !changesDetails(a) {
		return nil
	}
	current, _ := m.info().clientDetails()
	next, err := withDetails(current, a)
	if err != nil {
		return err
	}
	if a.Image != nil {
		id, err := t.d.storePartyImage(ctx, *a.Image)
		if err != nil {
			return err
		}
		next.ImageID = &id
	}
	if err = t.requestDetails(ctx, m, next); err != nil && a.Image != nil {
		t.d.deleteImage(ctx, *next.ImageID)
	}
	return err
}

// requestDetails sends new details to a party and waits until the room shows them.
func (t *membership) requestDetails(ctx context.Context, m *member, next rose.ConferenceParty) error {
	text, err := marshalDetails(next)
	if err != nil {
		return err
	}
	if err := t.sendModeratorChange(ctx, moderatorChange{Target: m.info().ID, Details: []byte(text)}); err != nil {
		return err
	}
	adopted := func() bool {
		now, _ := m.info().clientDetails()
		now.Capabilities = next.Capabilities
		return bytes.Equal(rose.JSON.Marshal(&now), []byte(text))
	}
	left := func() bool { return t.findMember(m.info().ID) == nil }
	err = t.awaitCondition(ctx, detailsTimeout, func() bool { return left() || adopted() })
	switch {
	case err != nil || adopted():
		return err
	case left():
		return fail(rose.PartyNotFound, "there is no such party in the room")
	}
	return fail(rose.Unavailable, "the party's node has not confirmed the change: try again")
}

// adoptDetails applies the details that a moderator has sent. The moderator notices a failure by its timeout.
func (t *membership) adoptDetails(ctx context.Context, details []byte) {
	given, _ := partyInfo{Dialect: Name, Party: string(details)}.clientDetails()
	next := t.self
	next.Contact, next.Properties, next.ImageID = given.Contact, given.Properties, given.ImageID
	if err := t.updateDetails(ctx, next); err != nil {
		t.s.c.Log.Info("could not apply a moderator's change of a party", "err", err)
	}
}
