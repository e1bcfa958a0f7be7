package asn

import (
	"context"
	"errors"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// checkSettings runs the checks that apply to every list of media settings (PROTOCOL.md 3504, 3505, 3507).
func checkSettings(all []rose.MediaSetting) error {
	seen := map[rose.ConferenceMediaType]bool{}
	for _, m := range all {
		if seen[m.MediaType] {
			return fail(rose.InvalidArgument, "a media type is listed twice")
		}
		seen[m.MediaType] = true
		if m.MaxBitrate != nil && *m.MaxBitrate < 0 {
			return fail(rose.InvalidArgument, "the bitrate must not be negative")
		}
	}
	return nil
}

// subscribe handles asnSubscribeMedia.
func (ms *membership) subscribe(ctx context.Context, a *rose.SubscribeMediaArgument) (*rose.SubscribeMediaResult, error) {
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	m, err := ms.partyByID(a.PartyID)
	if err != nil {
		return nil, err
	}
	if err := ms.checkSubscribe(m, a); err != nil {
		return nil, err
	}
	d := &downlink{
		membership: ms, id: bridge.NewPeerID().String(), publisher: m.info().ID, requested: map[rose.ConferenceMediaType]*receiveSettings{},
		sent: map[bridge.Source]sentTracks{}, mids: map[string]rose.ConferenceMediaType{},
	}
	for _, s := range a.Media {
		d.requested[s.MediaType] = new(receiveSettings)
		d.requested[s.MediaType].set(s)
	}
	if d.peer, err = ms.openPeer(ctx, d, bridge.PeerOptions{}); err != nil {
		return nil, err
	}
	ms.downs[d.id] = d
	if err := d.syncTracks(m); err != nil {
		d.close()
		return nil, err
	}
	err = d.sendOffer(context.WithoutCancel(ctx))
	return &rose.SubscribeMediaResult{SubscriptionID: d.id}, err
}

// partyByID returns the party with the ID, or PartyNotFound (460).
func (ms *membership) partyByID(text string) (*member, error) {
	var id bridge.ParticipantID
	if id.UnmarshalText([]byte(text)) == nil && text == id.String() {
		if m := ms.findMember(id); m != nil {
			return m, nil
		}
	}
	return nil, fail(rose.PartyNotFound, "there is no such party in the room")
}

func (ms *membership) checkSubscribe(m *member, a *rose.SubscribeMediaArgument) error {
	if err := errors.Join(rose.Check(a), checkSettings(a.Media)); err != nil {
		return err
	}
	switch {
	case m == ms.me:
		return fail(rose.InvalidArgument, "a party cannot subscribe to itself")
	case len(a.Media) == 0:
		return fail(rose.InvalidArgument, "the list of media is empty")
	case slices.ContainsFunc(a.Media, func(s rose.MediaSetting) bool { return s.Enabled != nil && !*s.Enabled }):
		return fail(rose.InvalidArgument, "a new subscription cannot contain disabled media")
	}
	for _, s := range a.Media {
		if !ms.capable(s.MediaType) {
			return fail(rose.MediaNotSupported, "the capability for this media was not announced")
		}
	}
	for _, s := range a.Media {
		if _, ok := m.stream(s.MediaType); !ok {
			return fail(rose.NotPublishing, "the party does not publish this media")
		}
	}
	for _, d := range ms.downs {
		for _, s := range a.Media {
			if d.publisher == m.info().ID && d.requested[s.MediaType] != nil {
				return fail(rose.Conflict, "a subscription to this media already exists")
			}
		}
	}
	return nil
}

func (rs *receiveSettings) set(s rose.MediaSetting) {
	if s.Muted != nil {
		rs.paused = *s.Muted
	}
	if s.Quality != nil {
		rs.quality = *s.Quality
	}
	if s.MaxBitrate != nil {
		rs.bitrate = *s.MaxBitrate
	}
}

// unsubscribe handles asnUnsubscribeMedia.
func (ms *membership) unsubscribe(_ context.Context, a *rose.UnsubscribeMediaArgument) (*rose.UnsubscribeMediaResult, error) {
	d := ms.downs[a.SubscriptionID]
	if d == nil {
		return nil, errNoSubscription()
	}
	d.close()
	return new(rose.UnsubscribeMediaResult), nil
}

func errNoSubscription() error {
	return fail(rose.SubscriptionNotFound, "there is no such subscription")
}

// configureMedia handles asnConfigureMedia.
func (ms *membership) configureMedia(ctx context.Context, a *rose.ConfigureMediaArgument) (*rose.ConfigureMediaResult, error) {
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	d := ms.downs[a.SubscriptionID]
	if d == nil {
		return nil, errNoSubscription()
	}
	if err := errors.Join(rose.Check(a), checkSettings(a.Media)); err != nil {
		return nil, err
	}
	if len(a.Media) == 0 {
		return nil, fail(rose.InvalidArgument, "the list of media is empty")
	}
	m := ms.members.Get(d.publisher)
	if err := d.checkConfigure(m, a.Media); err != nil {
		return nil, err
	}
	renegotiate := d.configure(a.Media)
	if err := d.syncTracks(m); err != nil {
		return nil, err
	}
	var err error
	if renegotiate {
		err = d.sendOffer(context.WithoutCancel(ctx))
	}
	return d.settingsResult(), err
}

// configure applies settings, and reports whether a media type was added or removed.
func (d *downlink) configure(all []rose.MediaSetting) (renegotiate bool) {
	for _, s := range all {
		rs := d.requested[s.MediaType]
		switch off := s.Enabled != nil && !*s.Enabled; {
		case off && rs != nil:
			delete(d.requested, s.MediaType)
			renegotiate = true
		case !off && rs == nil:
			rs = new(receiveSettings)
			d.requested[s.MediaType] = rs
			renegotiate = true
		}
		if rs != nil {
			rs.set(s)
		}
	}
	return renegotiate
}

// checkConfigure validates settings against the subscription. A media type that the subscription lacks must be
// enabled in order to be configured.
func (d *downlink) checkConfigure(m *member, all []rose.MediaSetting) error {
	for _, s := range all {
		if d.requested[s.MediaType] != nil {
			continue
		}
		on := s.Enabled != nil && *s.Enabled
		_, published := m.stream(s.MediaType)
		switch {
		case s.Enabled != nil && !on:
			continue // disabling an absent media type has no effect
		case on && !d.membership.capable(s.MediaType):
			return fail(rose.MediaNotSupported, "the capability for this media was not announced")
		case !published:
			return fail(rose.NotPublishing, "the party does not publish this media")
		case !on:
			return fail(rose.InvalidArgument, "the subscription does not include this media")
		}
		for _, o := range d.membership.downs {
			if o != d && o.publisher == d.publisher && o.requested[s.MediaType] != nil {
				return fail(rose.Conflict, "a subscription to this media already exists")
			}
		}
	}
	return nil
}

// settingsResult returns the settings of all media of the subscription, with every field set.
func (d *downlink) settingsResult() *rose.ConfigureMediaResult {
	r := &rose.ConfigureMediaResult{Media: []rose.MediaSetting{}}
	for _, m := range mediaTypes() {
		if rs := d.requested[m]; rs != nil {
			r.Media = append(r.Media, rose.MediaSetting{
				MediaType: m, Enabled: new(true), Muted: new(rs.paused), Quality: new(rs.quality), MaxBitrate: new(rs.bitrate),
			})
		}
	}
	return r
}
