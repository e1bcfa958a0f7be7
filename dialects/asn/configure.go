package asn

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// configurePublishing handles asnConfigurePublishing.
func (ms *membership) configurePublishing(ctx context.Context, a *rose.ConfigurePublishingArgument) (*rose.ConfigurePublishingResult, error) {
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	m := ms.me
	var err error
	switch {
	case a.PartyID == nil || *a.PartyID == ms.id.String():
		err = ms.configureSelf(ctx, a)
	case !ms.me.moderates():
		return nil, fail(rose.Forbidden, "only moderators may configure other parties")
	default:
		if m, err = ms.partyByID(*a.PartyID); err == nil {
			m = ms.editMember(m.info().ID)
			m.watched = true
			defer func() {
				m.watched = false
				ms.shareMember(m)
			}()
			err = ms.configureOther(ctx, m, a)
		}
	}
	if err == nil {
		err = ms.sync(ctx)
	}
	if err != nil {
		return nil, err
	}
	r := &rose.ConfigurePublishingResult{Party: m.wireForm()}
	if m == ms.me {
		r.PublishID = ms.up.publishID()
	}
	return r, nil
}

// checkPublishing validates the media settings of an uplink.
func checkPublishing(all []rose.MediaSetting) error {
	for _, s := range all {
		if s.Quality != nil || s.MaxBitrate != nil {
			return fail(rose.InvalidArgument, "quality and bitrate apply only to subscriptions")
		}
	}
	return checkSettings(all)
}

// configureSelf changes the party's own details and uplink.
func (ms *membership) configureSelf(ctx context.Context, a *rose.ConfigurePublishingArgument) error {
	if err := errors.Join(rose.Check(a), checkPublishing(a.Media)); err != nil {
		return err
	}
	next, err := withDetails(ms.self, a)
	if err != nil {
		return err
	}
	if a.Capabilities != nil {
		next.Capabilities = withoutDuplicates(*a.Capabilities)
	}
	if err := ms.checkOwnSettings(next, a.Media); err != nil {
		return err
	}
	if err := ms.answerByName(ctx, a.Contact); err != nil {
		return err
	}
	if a.Image != nil {
		id, err := ms.server.storePartyImage(ctx, *a.Image)
		if err != nil {
			return err
		}
		next.ImageID = &id
	}
	if err := ms.updateOwnDetails(ctx, next); err != nil {
		if a.Image != nil {
			ms.server.deleteImage(ctx, *next.ImageID)
		}
		return err
	}
	if err := ms.setPublisher(ctx, a.Publisher); err != nil {
		return err
	}
	return ms.applySettings(ctx, a.Media)
}

// checkOwnSettings validates settings for the party's own uplink. They cannot undo a restriction by a moderator of
// another dialect.
func (ms *membership) checkOwnSettings(next rose.ConferenceParty, all []rose.MediaSetting) error {
	capable := ms.self.Capabilities
	ms.self.Capabilities = next.Capabilities
	defer func() { ms.self.Capabilities = capable }()
	for _, s := range all {
		on := s.Enabled != nil && *s.Enabled
		if on && !ms.capable(s.MediaType) {
			return fail(rose.MediaNotSupported, "the capability for this media was not announced")
		}
		if on && !(ms.me.info().Can | ms.restorable).Has(permission(s.MediaType)) {
			return fail(rose.Forbidden, "you are not allowed to publish this media")
		}
		if p, ok := ms.me.stream(s.MediaType); ok && s.Muted != nil && !*s.Muted && mediaState(p, s.MediaType) == bridge.ForceMuted {
			return fail(rose.Forbidden, "a moderator has muted you")
		}
	}
	return nil
}

// setPublisher makes the party a publisher or a receive-only member. A nil on changes nothing.
func (ms *membership) setPublisher(ctx context.Context, on *bool) error {
	switch {
	case on == nil:
		return nil
	case !*on:
		if err := ms.up.close(ctx); err != nil {
			return err
		}
		if ms.me.info().Can&publishing == 0 {
			return nil
		}
		ms.restorable |= ms.me.info().Can&publishing | ms.session.WithheldPermissions()
		return ms.permit(ctx, bridge.Permit{Target: ms.id, Remove: publishing, Suspend: true})
	}
	if ms.me.info().Can&publishing == 0 {
		if err := ms.restorePermissions(ctx, publishing); err != nil {
			return err
		}
	}
	if ms.up != nil {
		return nil
	}
	if err := ms.newUplink(ctx); err != nil {
		return err
	}
	return nil
}

// restorePermissions restores permissions that an asn moderator has removed, or that the party has given up.
func (ms *membership) restorePermissions(ctx context.Context, want bridge.Permissions) error {
	missing := want &^ ms.me.info().Can & ms.restorable
	if want&^ms.me.info().Can&^ms.restorable == want {
		return fail(rose.Forbidden, "you are not allowed to publish")
	}
	if missing == 0 {
		return nil
	}
	if err := ms.permit(ctx, bridge.Permit{Target: ms.id, Add: missing, Suspend: true}); err != nil {
		return err
	}
	return ms.sync(ctx)
}

// applySettings changes the media settings of the party's own uplink.
func (ms *membership) applySettings(ctx context.Context, all []rose.MediaSetting) error {
	for _, s := range all {
		w := ms.wants[s.MediaType]
		if s.Muted != nil {
			w.muted = *s.Muted
		}
		if s.Enabled != nil {
			w.off, w.revoked = !*s.Enabled, false
			if need := permission(s.MediaType); *s.Enabled && !ms.me.info().Can.Has(need) && ms.restorable.Has(need) {
				if err := ms.restorePermissions(ctx, need); err != nil {
					return err
				}
			}
		}
		ms.wants[s.MediaType] = w
	}
	return ms.up.publish(ctx)
}

// onPermissionsChanged handles a change of the party's permissions to publish. The room has already unpublished
// the streams that are no longer allowed.
func (ms *membership) onPermissionsChanged(ctx context.Context) error {
	for m, w := range ms.wants {
		if !ms.me.info().Can.Has(permission(m)) {
			w.revoked = false // the stream resumes when the permission is restored
			ms.wants[m] = w
		}
	}
	if ms.me.info().Can&publishing == 0 {
		return ms.up.close(ctx)
	}
	return ms.up.publish(ctx)
}

// moderatorChange notifies all asn parties that a moderator is about to change the target. It lets them attribute
// the changes, and carries the settings that the room model lacks. The moderator finishes with a second message
// that has Done set. The target echoes that message after it has applied the settings; until then its changes are
// attributed to the moderator.
type moderatorChange struct {
	Target bridge.ParticipantID
	Done   bool                              `json:",omitempty"`
	Muted  map[rose.ConferenceMediaType]bool `json:",omitempty"` // mute states that the target applies itself
	Lifts  bridge.Permissions                `json:",omitempty"` // permissions that the target may restore itself
	// Details is an AsnConferenceParty in JSON. The target adopts its contact, properties and image.
	Details json.RawMessage `json:",omitempty"`
}

// applyModeratorChange applies the settings that a moderator requests for this party.
func (ms *membership) applyModeratorChange(ctx context.Context, n moderatorChange) error {
	if n.Details != nil {
		ms.adoptDetails(ctx, n.Details)
	}
	ms.restorable |= n.Lifts
	for m, muted := range n.Muted {
		w := ms.wants[m]
		isStopped := m == rose.MediaVideo && ms.session.TurnedOff().Has(bridge.DeviceOf(bridge.Camera, bridge.Video))
		w.muted = muted || isStopped // only the party itself turns a stopped camera on
		ms.wants[m] = w
	}
	err := ms.up.publish(ctx)
	if err != nil {
		ms.log().Info("could not apply a moderator's media settings", "err", err)
	}
	return nil
}

// configureOther applies a moderator's settings to another party.
func (ms *membership) configureOther(ctx context.Context, m *member, a *rose.ConfigurePublishingArgument) error {
	if err := ms.checkDetailsOf(m, a); err != nil {
		return err
	}
	if err := errors.Join(rose.Check(a), checkPublishing(a.Media)); err != nil {
		return err
	}
	add, remove, err := permissionChanges(m, a)
	if err != nil {
		return err
	}
	if can := ms.me.info().Can; add|remove != 0 && !(can | ms.restorable).Has(add|bridge.Managing) {
		return fail(rose.Forbidden, "you are not allowed to change these permissions")
	}
	n := moderatorChange{Target: m.info().ID, Muted: map[rose.ConferenceMediaType]bool{}, Lifts: remove}
	for _, s := range a.Media {
		if s.Muted != nil {
			n.Muted[s.MediaType] = *s.Muted
		}
	}
	if m.info().Dialect == Name {
		defer func() { _ = ms.sendModeratorChange(ctx, moderatorChange{Target: n.Target, Done: true}) }() // fails only if the moderator has left the room
	}
	if err := ms.changeDetailsOf(ctx, m, a); err != nil {
		return err
	}
	if m.info().Dialect == Name {
		if err := ms.sendModeratorChange(ctx, n); err != nil {
			return err
		}
	}
	if err := ms.changePermissions(ctx, m, add, remove); err != nil {
		return err
	}
	return ms.muteOther(ctx, m, n.Muted)
}

// permissionChanges returns the permissions that the settings add and remove. A moderator can allow a client to
// send, but cannot force it to.
func permissionChanges(m *member, a *rose.ConfigurePublishingArgument) (add, remove bridge.Permissions, err error) {
	if a.Publisher != nil && *a.Publisher {
		add = publishing
	} else if a.Publisher != nil {
		remove = publishing
	}
	for _, s := range a.Media {
		switch {
		case s.Enabled == nil:
		case !*s.Enabled:
			remove |= permission(s.MediaType)
		default:
			if details, own := m.info().clientDetails(); own && !hasCapability(details.Capabilities, s.MediaType) {
				return 0, 0, fail(rose.MediaNotSupported, "the party has not announced the capability for this media")
			}
			add |= permission(s.MediaType)
		}
	}
	return add &^ remove &^ m.info().Can, remove & m.info().Can, nil
}

func hasCapability(c rose.ConferenceCapabilities, m rose.ConferenceMediaType) bool {
	return slices.Contains(c.ClientCapabilities, int64(m))
}

// sendModeratorChange broadcasts a moderatorChange. It is not needed for parties of other dialects, because the
// room's events name the moderator.
func (ms *membership) sendModeratorChange(ctx context.Context, n moderatorChange) error {
	if !n.Done {
		ms.changedBy[n.Target] = ms.id
	}
	return ms.session.Do(ctx, bridge.Send{Topic: topicSettings, Data: marshal(n)})
}

// changePermissions changes another party's permissions to publish. An asn party may restore those that it loses.
func (ms *membership) changePermissions(ctx context.Context, m *member, add, remove bridge.Permissions) error {
	if add != 0 {
		if err := ms.permit(ctx, bridge.Permit{Target: m.info().ID, Add: add}); err != nil {
			return err
		}
	}
	if remove == 0 {
		return nil
	}
	return ms.permit(ctx, bridge.Permit{Target: m.info().ID, Remove: remove, Suspend: m.info().Dialect == Name})
}

// permit runs a Permit with the party's own rights. Suspended permissions need a service that acts for the party.
func (ms *membership) permit(ctx context.Context, c bridge.Permit) error {
	if !c.Suspend && ms.me.info().Can.Has(c.Add) {
		return ms.session.Do(ctx, c)
	}
	c.For = ms.id
	return ms.server.runCommand(ctx, ms.session.MainRoom(), c)
}

// muteOther mutes and unmutes another party. Only asn parties can be unmuted by others; the target's own
// membership does that when it receives the moderatorChange.
func (ms *membership) muteOther(ctx context.Context, m *member, all map[rose.ConferenceMediaType]bool) error {
	for media, muted := range all {
		if err := ms.muteStream(ctx, m, media, muted); err != nil {
			return err
		}
	}
	if m.info().Dialect != Name {
		return nil
	}
	return ms.awaitCondition(ctx, moderatorChangeTimeout, func() bool {
		for media, muted := range all {
			if p, there := m.stream(media); there && !muted && mediaState(p, media) != bridge.Live {
				return false
			}
		}
		return true
	})
}

// muteStream force-mutes a stream, or lifts the forced mute. For an asn party the forced mute is lifted
// immediately, so that the party can unmute (PROTOCOL.md 3504). Participants of other dialects stay force-muted,
// because in some dialects the next audio would unmute them.
func (ms *membership) muteStream(ctx context.Context, m *member, media rose.ConferenceMediaType, muted bool) error {
	if _, there := m.stream(media); !there && m.info().Dialect == Name {
		return nil // the party stores the setting
	}
	for _, track := range tracksOf(media) {
		c := bridge.Mute{Targets: []bridge.ParticipantID{m.info().ID}, Source: trackSlotOf(media).source, Track: track}
		if muted {
			c.Force = true
			if err := ms.session.Do(ctx, c); err != nil {
				return err
			}
			if m.info().Dialect != Name {
				continue
			}
		}
		c.Force, c.Off = false, true
		if err := ms.session.Do(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// tracksOf returns the tracks that a media type can have. A screen share can include audio.
func tracksOf(media rose.ConferenceMediaType) []bridge.Track {
	if media != rose.MediaScreen {
		return []bridge.Track{trackSlotOf(media).track}
	}
	return []bridge.Track{bridge.Audio, bridge.Video}
}

// moderatorChangeTimeout is how long a moderator's call waits for the target to apply the change.
const moderatorChangeTimeout = 500 * time.Millisecond

// awaitCondition handles events until met returns true or the timeout has passed.
func (ms *membership) awaitCondition(ctx context.Context, timeout time.Duration, met func() bool) error {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	wake := ms.handler.conn.Wake()
	defer func() { // the wake-ups consumed here may also have been for other sessions
		select {
		case wake <- struct{}{}:
		default:
		}
	}()
	for {
		if err := ms.sync(ctx); err != nil {
			return err
		}
		if met() {
			return nil
		}
		select {
		case <-wake:
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}
