package bridge

import (
	"cmp"
	"slices"
	"strings"
)

// Limits of publications.
const (
	MaxPublications = 16       // per participant
	MaxLayers       = 8        // per publication
	MaxDescription  = 64 << 10 // bytes per track
	maxRID          = 64       // bytes
)

// permissionFor returns the permission required to publish a track of a source.
func permissionFor(src Source, t Track) Permissions {
	switch {
	case src == Screen:
		return PublishScreen
	case t == Video:
		return PublishVideo
	}
	return PublishAudio
}

// set changes the state of one track.
func (p *Publication) set(t Track, s TrackState) {
	if t == Video {
		p.Video = s
	} else {
		p.Audio = s
	}
}

func tracks() [2]Track { return [...]Track{Audio, Video} }

func (c Publish) apply(r *room, m *member) error { return c.applyAs(r, m, false) }

func (c Publish) applyAs(r *room, m *member, byCompanion bool) error {
	p := c.Publication
	p.Owner, p.ByCompanion = m.ID, byCompanion
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if err := cmp.Or(checkPublication(p), checkCodec(Audio, p.AudioCodec), checkCodec(Video, p.VideoCodec)); err != nil {
		return err
	}
	if err := m.mayPublish(p); err != nil {
		return err
	}
	old := r.pubs[p.ID]
	switch {
	case old != nil && old.SentBy() != p.SentBy():
		return Errorf(Exists, "the stream belongs to another participant")
	case old != nil && old.Source != p.Source:
		return Errorf(Exists, "the stream is already published with a different source")
	case old == nil && m.pubs >= MaxPublications:
		return Errorf(TooMany, "a participant may publish at most %d streams", MaxPublications)
	}
	r.adoptPublication(m, &p)
	p.inheritCodecs(old)
	switch {
	case old == nil:
		r.publish(m, p)
	case !SamePublication(old.Publication, p):
		if p.Audio == Absent {
			r.noteEndedAudio(old.Publication)
		}
		old.clearBackupWishes(p)
		old.Publication = p
		r.broadcast(PublicationChanged{Pub: p, By: m.actorID()})
		r.stopTalkingIfMuted(m)
		r.updateWantedLayer(old)
	}
	return nil
}

// adoptPublication sets the member as a stream's owner and applies the member's forced mutes to it.
func (r *room) adoptPublication(m *member, p *Publication) {
	p.Owner = m.ID
	p.Layers = slices.Clone(p.Layers)
	for _, t := range tracks() {
		if p.State(t) != Absent && r.isForceMuted(m, p.Source, t) {
			p.set(t, ForceMuted)
		}
	}
}

// publish adds a stream.
func (r *room) publish(m *member, p Publication) {
	n := &publication{Publication: p, owner: m, subscribers: map[*member]string{}}
	r.pubs[p.ID] = n
	r.pubOrder = append(r.pubOrder, n)
	m.pubs++
	r.broadcast(Published{Pub: p})
}

// checkPublication validates the fields of a stream.
func checkPublication(p Publication) error {
	switch {
	case p.ID.IsZero():
		return Errorf(BadRequest, "the stream has no id")
	case p.Source > Screen:
		return Errorf(BadRequest, "the stream's source must be a camera or a screen")
	case p.Audio > Muted || p.Video > Muted:
		return Errorf(BadRequest, "a track's state must be absent, live or muted")
	case len(p.Layers) > MaxLayers:
		return Errorf(BadRequest, "a stream has at most %d layers", MaxLayers)
	case max(len(p.AudioName), len(p.VideoName), len(p.AudioBackup), len(p.VideoBackup)) > MaxName:
		return Errorf(BadRequest, "a track's name has at most %d bytes", MaxName)
	case max(len(p.AudioDescription), len(p.VideoDescription)) > MaxDescription:
		return Errorf(BadRequest, "a track's description has at most %d bytes", MaxDescription)
	case p.Audience != nil && max(len(p.Audience.Audio), len(p.Audience.Video)) > MaxAudience:
		return Errorf(BadRequest, "the audience of a track lists at most %d participants", MaxAudience)
	}
	return checkLayers(p.Layers)
}

// checkLayers validates the simulcast layers of a stream.
func checkLayers(layers []Layer) error {
	for i, l := range layers {
		if !validRID(l.RID) || l.Width < 0 || l.Height < 0 {
			return Errorf(BadRequest, "the stream has a layer with an invalid RID or size")
		}
		if slices.ContainsFunc(layers[:i], func(o Layer) bool { return o.RID == l.RID }) {
			return Errorf(BadRequest, "the stream has two layers with the same RID")
		}
	}
	return nil
}

// mayPublish returns Forbidden if the member lacks a permission that the stream requires.
func (m *member) mayPublish(p Publication) error {
	can := m.Can
	switch {
	case p.Source == Screen && !can.Has(PublishScreen):
		return errScreen()
	case p.Source == Screen:
		return nil
	case p.Audio != Absent && !can.Has(PublishAudio):
		return Errorf(Forbidden, "you are not allowed to speak").WithReason("refusal.speak")
	case p.Video != Absent && !can.Has(PublishVideo):
		return Errorf(Forbidden, "you are not allowed to share your camera").WithReason("refusal.camera")
	case can&(PublishAudio|PublishVideo) == 0:
		return Errorf(Forbidden, "you are not allowed to publish").WithReason("refusal.publish")
	}
	return nil
}

func errScreen() error {
	return Errorf(Forbidden, "you are not allowed to share your screen").WithReason("refusal.screen")
}

// validRID reports whether s is a rid-id (RFC 8851, 10: letters, digits, "-" and
// "_").
func validRID(s string) bool {
	return s != "" && len(s) <= maxRID && !strings.ContainsFunc(s, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_'
	})
}

// findChangeableStream returns a stream if the member owns it, or if anyOwner is set.
func (r *room) findChangeableStream(m *member, id PublicationID, anyOwner bool) (*publication, error) {
	if err := m.checkPermission(0); err != nil {
		return nil, err
	}
	p := r.pubs[id]
	switch {
	case p == nil:
		return nil, Errorf(NotFound, "there is no such stream").WithReason("refusal.noStream")
	case p.owner != m && !anyOwner:
		return nil, Errorf(Forbidden, "the stream belongs to another participant")
	}
	return p, nil
}

// findOwnTrack returns a stream if the member owns it and it has the track.
func (r *room) findOwnTrack(m *member, id PublicationID, t Track) (*publication, error) {
	p, err := r.findChangeableStream(m, id, false)
	if err == nil && (t > Video || p.State(t) == Absent) {
		return nil, Errorf(BadRequest, "the stream has no such track")
	}
	return p, err
}

func (c SetTrack) apply(r *room, m *member) error {
	p, err := r.findOwnTrack(m, c.ID, c.Track)
	switch {
	case err != nil:
		return err
	case p.State(c.Track) == ForceMuted && c.Muted:
		return nil // already muted
	case c.Track == Audio && r.disablesMicrophone(m):
		return Errorf(Forbidden, "a moderator has disabled the microphones").WithReason("refusal.microphonesDisabled")
	case p.State(c.Track) == ForceMuted:
		return Errorf(Forbidden, "a moderator has muted you").WithReason("refusal.muted")
	}
	state := Live
	if c.Muted {
		state = Muted
	}
	r.setTrack(p, c.Track, state, m.actorID())
	return nil
}

// setTrack changes the state of a track and broadcasts the change.
func (r *room) setTrack(p *publication, t Track, s TrackState, by ParticipantID) {
	if p.State(t) == s {
		return
	}
	p.set(t, s)
	r.broadcast(PublicationChanged{Pub: p.Publication, By: by})
	r.stopTalkingIfMuted(p.owner)
}

// stopTalkingIfMuted clears the talking state of a member that is no longer audible.
func (r *room) stopTalkingIfMuted(m *member) {
	if m.Talking && !r.audible(m) {
		r.setTalking(m, false)
	}
}

func (c Unpublish) apply(r *room, m *member) error {
	p, err := r.findChangeableStream(m, c.ID, m.Can.Has(MutingOthers))
	if err != nil {
		return err
	}
	if p.owner != m {
		r.recordStop(p)
	}
	r.unpublish(p)
	return nil
}

// unpublish ends a stream.
func (r *room) unpublish(p *publication) {
	r.noteEndedAudio(p.Publication)
	delete(r.pubs, p.ID)
	r.pubOrder = slices.DeleteFunc(r.pubOrder, func(o *publication) bool { return o == p })
	p.owner.pubs--
	r.broadcast(Unpublished{Pub: p.Publication, Moved: !p.owner.In.IsZero() && !p.ByCompanion})
	r.stopTalkingIfMuted(p.owner)
}

func (r *room) unpublishAll(m *member) {
	if m.pubs == 0 && !m.isCompanion() {
		return
	}
	for _, p := range slices.Clone(r.pubOrder) {
		if p.owner == m || p.SentBy() == m.ID {
			r.unpublish(p)
		}
	}
}

func (c Subscribe) apply(r *room, m *member) error {
	p, err := r.findSubscribable(m, c.ID)
	if err != nil {
		return err
	}
	if _, ok := p.subscribers[m]; !ok {
		p.subscribers[m] = ""
	}
	return nil
}

func (c Unsubscribe) apply(r *room, m *member) error {
	if p := r.pubs[c.ID]; p != nil {
		r.removeSubscriber(p, m)
	}
	return nil
}

func (c Want) apply(r *room, m *member) error {
	p, err := r.findSubscribable(m, c.ID)
	if err != nil {
		return err
	}
	if c.Layer != "" && !validRID(c.Layer) {
		return Errorf(BadRequest, "invalid layer RID")
	}
	p.subscribers[m] = c.Layer
	r.updateWantedLayer(p)
	return nil
}

// findSubscribable returns a stream if the member may subscribe to it.
func (r *room) findSubscribable(m *member, id PublicationID) (*publication, error) {
	if err := m.checkPermission(Subscribing); err != nil {
		return nil, err
	}
	p := r.pubs[id]
	if p == nil {
		return nil, Errorf(NotFound, "there is no such stream").WithReason("refusal.noStream")
	}
	return p, r.checkRecordable(m, p)
}

// removeSubscriber records that a member no longer receives a stream.
func (r *room) removeSubscriber(p *publication, m *member) {
	if _, ok := p.subscribers[m]; ok {
		delete(p.subscribers, m)
		r.updateWantedLayer(p)
	}
}

// updateWantedLayer notifies a stream's owner when the highest layer that any subscriber wants has changed. An
// unknown layer ranks above all known ones, to err on the side of higher quality.
func (r *room) updateWantedLayer(p *publication) {
	height := func(rid string) int {
		if rid == "" {
			return -1
		}
		if i := slices.IndexFunc(p.Layers, func(l Layer) bool { return l.RID == rid }); i >= 0 {
			return i
		}
		return len(p.Layers)
	}
	best := ""
	for _, rid := range p.subscribers {
		if h := height(rid); h > height(best) || h == height(best) && rid > best {
			best = rid
		}
	}
	if best != p.wanted {
		p.wanted = best
		r.sendTo(cmp.Or(r.members.byID[p.SentBy()], p.owner), Wanted{ID: p.ID, Layer: best})
	}
}
