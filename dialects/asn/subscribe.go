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
func (t *membership) subscribe(ctx context.Context, a *rose.SubscribeMediaArgument) (*rose.SubscribeMediaResult, error) {
	if err := t.sync(ctx); err != nil {
		return nil, err
	}
	m, err := t.partyByID(a.PartyID)
	if err != nil {
		return nil, err
	}
	if err := t.checkSubscribe(m, a); err != nil {
		return nil, err
	}
	d := &downlink{
		t: t, id: bridge.NewPeerID().String(), publisher: m.info().ID, requested: map[rose.ConferenceMediaType]*receiveSettings{},
		sent: map[bridge.Source]sentTracks{}, mids: map[string]rose.ConferenceMediaType{},
	}
	for _, s := range a.Media {
		d.requested[s.MediaType] = new(receiveSettings)
		d.requested[s.MediaType].set(s)
	}
	if d.peer, err = t.openPeer(ctx, d, bridge.PeerOptions{}); err != nil {
		return nil, err
	}
	t.downs[d.id] = d
	if err := d.syncTracks(m); err != nil {
		d.close()
		return nil, err
	}
	err = d.sendOffer(context.WithoutCancel(ctx))
	return &rose.SubscribeMediaResult{SubscriptionID: d.id}, err
}

// partyByID returns the party with the ID, or PartyNotFound (460).
func (t *membership) partyByID(text string) (*member, error) {
	var id bridge.ParticipantID
	if id.UnmarshalText([]byte(text)) == nil && text == id.String() {
		if m := t.findMember(id); m != nil {
			return m, nil
		}
	}
	return nil, fail(rose.PartyNotFound, "there is no such party in the room")
}

func (t *membership) checkSubscribe(m *member, a *rose.SubscribeMediaArgument) error {
	if err := errors.Join(rose.Check(a), checkSettings(a.Media)); err != nil {
		return err
	}
	switch {
	case m == t.me:
		return fail(rose.InvalidArgument, "a party cannot subscribe to itself")
	case len(a.Media) == 0:
		return fail(rose.InvalidArgument, "the list of media is empty")
	case slices.ContainsFunc(a.Media, func(s rose.MediaSetting) bool { return s.Enabled != nil && !*s.Enabled }):
		return fail(rose.InvalidArgument, "a new subscription cannot contain disabled media")
	}
	for _, s := range a.Media {
		if !t.capable(s.MediaType) {
			return fail(rose.MediaNotSupported, "the capability for this media was not announced")
		}
	}
	for _, s := range a.Media {
		if _, ok := m.stream(s.MediaType); !ok {
			return fail(rose.NotPublishing, "the party does not publish this media")
		}
	}
	for _, d := range t.downs {
		for _, s := range a.Media {
			if d.publisher == m.info().ID && d.requested[s.MediaType] != nil {
				return fail(rose.Conflict, "a subscription to this media already exists")
			}
		}
	}
	return nil
}

func (w *receiveSettings) set(s rose.MediaSetting) {
	if s.Muted != nil {
		w.paused = *s.Muted
	}
	if s.Quality != nil {
		w.quality = *s.Quality
	}
	if s.MaxBitrate != nil {
		w.bitrate = *s.MaxBitrate
	}
}

// unsubscribe handles asnUnsubscribeMedia.
func (t *membership) unsubscribe(_ context.Context, a *rose.UnsubscribeMediaArgument) (*rose.UnsubscribeMediaResult, error) {
	d := t.downs[a.SubscriptionID]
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
func (t *membership) configureMedia(ctx context.Context, a *rose.ConfigureMediaArgument) (*rose.ConfigureMediaResult, error) {
	if err := t.sync(ctx); err != nil {
		return nil, err
	}
	d := t.downs[a.SubscriptionID]
	if d == nil {
		return nil, errNoSubscription()
	}
	if err := errors.Join(rose.Check(a), checkSettings(a.Media)); err != nil {
		return nil, err
	}
	if len(a.Media) == 0 {
		return nil, fail(rose.InvalidArgument, "the list of media is empty")
	}
	m := t.members[d.publisher]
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
		w := d.requested[s.MediaType]
		switch off := s.Enabled != nil && !*s.Enabled; {
		case off && w != nil:
			delete(d.requested, s.MediaType)
			renegotiate = true
		case !off && w == nil:
			w = new(receiveSettings)
			d.requested[s.MediaType] = w
			renegotiate = true
		}
		if w != nil {
			w.set(s)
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
		case on && !d.t.capable(s.MediaType):
			return fail(rose.MediaNotSupported, "the capability for this media was not announced")
		case !published:
			return fail(rose.NotPublishing, "the party does not publish this media")
		case !on:
			return fail(rose.InvalidArgument, "the subscription does not include this media")
		}
		for _, o := range d.t.downs {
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
		if w := d.requested[m]; w != nil {
			r.Media = append(r.Media, rose.MediaSetting{
				MediaType: m, Enabled: new(true), Muted: new(w.paused), Quality: new(w.quality), MaxBitrate: new(w.bitrate),
			})
		}
	}
	return r
}
