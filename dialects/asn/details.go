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

// updateOwnDetails is updateDetails for a request of the party itself.
func (ms *membership) updateOwnDetails(ctx context.Context, next rose.ConferenceParty) error {
	if _, isAnswer := ms.session.ChatConsent(next.Contact.DisplayName); ms.nameFixed || isAnswer {
		next.Contact.DisplayName = ms.self.Contact.DisplayName
	}
	return ms.updateDetails(ctx, next)
}

// answerByName runs a new display name that is the command /consent, because the protocol has no chat. The name of a join or a
// rejoin is no answer: a client may have stored it, and would then agree to a recording or stream that its user has never seen.
func (ms *membership) answerByName(ctx context.Context, contact *rose.ConferenceContact) error {
	if contact == nil {
		return nil
	}
	if _, isAnswer := ms.session.ChatConsent(contact.DisplayName); !isAnswer {
		return nil
	}
	return ms.session.Do(ctx, bridge.Say{ID: bridge.NewMessageID(), Text: contact.DisplayName})
}

// updateDetails changes the party's contact, capabilities, properties and image.
func (ms *membership) updateDetails(ctx context.Context, next rose.ConferenceParty) error {
	text, err := marshalDetails(next)
	if err != nil {
		return err
	}
	old := ms.self
	if name := bridge.Truncate(next.Contact.DisplayName, bridge.MaxName); name != ms.me.info().Name && name != bridge.Truncate(old.Contact.DisplayName, bridge.MaxName) {
		if err := ms.session.Do(ctx, bridge.Rename{Name: name}); err != nil {
			return err
		}
	}
	if text != ms.me.info().Party {
		if err := ms.session.Do(ctx, bridge.SetAttrs{Attrs: ms.handler.partyAttrs(text, next.ImageID)}); err != nil {
			return err
		}
	}
	ms.self = next
	if old.ImageID != nil && next.ImageID != nil && *old.ImageID != *next.ImageID {
		ms.server.deleteImage(ctx, *old.ImageID)
	}
	return ms.up.publish(ctx) // unpublishes media whose capability was removed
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
func (ms *membership) checkDetailsOf(m *member, a *rose.ConfigurePublishingArgument) error {
	switch {
	case a.Capabilities != nil:
		return fail(rose.InvalidArgument, "only a party's own client can announce its capabilities")
	case !changesDetails(a):
		return nil
	case !ms.me.mayChangeDetails():
		return fail(rose.Forbidden, "you are not allowed to change other parties")
	}
	return nil
}

// detailsTimeout is how long a moderator's call waits for the target to adopt new details.
const detailsTimeout = 2 * time.Second

// changeDetailsOf changes another party's details.
func (ms *membership) changeDetailsOf(ctx context.Context, m *member, a *rose.ConfigurePublishingArgument) error {
	if !changesDetails(a) {
		return nil
	}
	current, _ := m.info().clientDetails()
	if m.info().Dialect != Name {
		current.Contact.DisplayName = m.info().Name
	}
	next, err := withDetails(current, a)
	if err != nil {
		return err
	}
	if a.Image != nil {
		id, err := ms.server.storePartyImage(ctx, *a.Image)
		if err != nil {
			return err
		}
		next.ImageID = &id
	}
	apply := ms.requestDetails
	if m.info().Dialect != Name {
		apply = ms.amendDetails
	}
	if err = apply(ctx, m, next); err != nil && a.Image != nil {
		ms.server.deleteImage(ctx, *next.ImageID)
	}
	return err
}

// amendDetails stores details for a participant of another dialect. All dialects see the name and the image.
func (ms *membership) amendDetails(ctx context.Context, m *member, next rose.ConferenceParty) error {
	text, err := marshalDetails(next)
	if err != nil {
		return err
	}
	image, id := next.ImageID, m.info().ID
	if was, _ := m.info().clientDetails(); deref(was.ImageID) == deref(image) {
		image = nil
	}
	c := bridge.Amend{Target: id, Name: bridge.Truncate(next.Contact.DisplayName, bridge.MaxName), Attrs: ms.handler.partyAttrs(text, image)}
	if err := ms.session.Do(ctx, c); err != nil || image == nil {
		return err
	}
	for other, old := range ms.givenImages {
		if other == id || ms.findMember(other) == nil {
			ms.server.deleteImage(ctx, old)
			delete(ms.givenImages, other)
		}
	}
	ms.givenImages[id] = *image
	return nil
}

// requestDetails sends new details to an asn party, whose membership owns them, and waits until the room shows them.
func (ms *membership) requestDetails(ctx context.Context, m *member, next rose.ConferenceParty) error {
	text, err := marshalDetails(next)
	if err != nil {
		return err
	}
	if err := ms.sendModeratorChange(ctx, moderatorChange{Target: m.info().ID, Details: []byte(text)}); err != nil {
		return err
	}
	adopted := func() bool {
		now, _ := m.info().clientDetails()
		now.Capabilities = next.Capabilities
		return bytes.Equal(rose.JSON.Marshal(&now), []byte(text))
	}
	left := func() bool { return ms.findMember(m.info().ID) == nil }
	err = ms.awaitCondition(ctx, detailsTimeout, func() bool { return left() || adopted() })
	switch {
	case err != nil || adopted():
		return err
	case left():
		return fail(rose.PartyNotFound, "there is no such party in the room")
	}
	return fail(rose.Unavailable, "the party's node has not confirmed the change: try again")
}

// adoptDetails applies the details that a moderator has sent. The moderator notices a failure by its timeout.
func (ms *membership) adoptDetails(ctx context.Context, details []byte) {
	given, _ := partyInfo{Dialect: Name, Party: string(details)}.clientDetails()
	next := ms.self
	next.Contact, next.Properties, next.ImageID = given.Contact, given.Properties, given.ImageID
	if err := ms.updateDetails(ctx, next); err != nil {
		ms.log().Info("could not apply a moderator's change of a party", "err", err)
	}
}
