package bridge

// Obstacle is the reason why a subscriber cannot play a track.
type Obstacle uint8

// The obstacles.
const (
	UnsupportedCodec  Obstacle = iota // the subscriber's client has no decoder for the codec or its profile
	EncryptedTrack                    // the track is end-to-end encrypted, and the subscriber's dialect has no keys
	EncryptedMessages                 // not about a track: the room has end-to-end encrypted messages; see TopicEncrypted
)

// ReportUnplayable is the command behind Session.ReportUnplayable. The sender receives Unplayable. The publisher
// receives it for the first subscriber of each dialect, so that a large audience does not flood its chat. A
// report of an encrypted publication stands for all that the room has, and reaches all their publishers.
type ReportUnplayable struct {
	ID    PublicationID
	Track Track
	Why   Obstacle
	Codec string // the codec's name, for UnsupportedCodec
}

// unplayableKey identifies a notice that a publisher has received.
type unplayableKey struct {
	report  ReportUnplayable
	dialect string
}

func (c ReportUnplayable) apply(r *room, m *member) error {
	p, err := r.findSubscribable(m, c.ID)
	if err != nil {
		return err
	}
	if c.Track > Video || c.Why > EncryptedTrack {
		return Errorf(BadRequest, "invalid track or obstacle")
	}
	if err := checkCodec(c.Track, Codec{Name: c.Codec}); err != nil {
		return err
	}
	e := c.event(p)
	if !p.owner.Kind.Hidden() {
		e.Other = p.owner.Name
	}
	r.sendTo(m, e)
	if c.Why != EncryptedTrack || !c.ID.Encrypted() {
		c.notifyPublisher(r, m, p)
		return nil
	}
	for _, p := range r.pubOrder {
		if c.ID = p.ID; p.ID.Encrypted() {
			c.notifyPublisher(r, m, p)
		}
	}
	return nil
}

func (c ReportUnplayable) event(p *publication) Unplayable {
	return Unplayable{ID: c.ID, Source: p.Source, Track: c.Track, Why: c.Why, Codec: c.Codec}
}

// notifyPublisher sends the report of m to the owner of p, unless the owner has received it for m's dialect.
func (c ReportUnplayable) notifyPublisher(r *room, m *member, p *publication) {
	key := unplayableKey{c, m.Dialect}
	if m == p.owner || m.isUnseen() || p.noticed[key] {
		return
	}
	if p.noticed == nil {
		p.noticed = map[unplayableKey]bool{}
	}
	p.noticed[key] = true
	e := c.event(p)
	e.Own, e.Other = true, m.Name
	r.sendTo(p.owner, e)
}

// PeerUndecodable is the engine's event for a track that it cannot forward, because the client has not negotiated
// the codec. The session converts it to ReportUnplayable; dialects do not receive it.
type PeerUndecodable struct {
	Pub   PublicationID
	Track Track
	Codec string
	// Backup is set if the client can decode the backup codec, for which the engine now waits.
	Backup bool
}

func (e PeerUndecodable) key() string { return "x/" + string(e.Pub.uuid[:]) + string(rune(e.Track)) }

// ReportUnplayable notifies this session and the publisher, with an Unplayable event, that the client cannot play
// a track, and counts that in Stats.Unplayable. Repeated calls for a track have no effect.
func (s *Session) ReportUnplayable(pub PublicationID, t Track, why Obstacle) {
	if t <= Video {
		s.state.reportUnplayable(ReportUnplayable{ID: pub, Track: t, Why: why, Codec: s.state.codecsOf(pub)[t].Name})
	}
}

// reportUnplayable sends a report once for each track. It returns whether the subscriber gets a notice for it.
func (st *sessionState) reportUnplayable(c ReportUnplayable) bool {
	st.mu.Lock()
	known := st.known.Edit(c.ID)
	first := known != nil && !known.unplayable[c.Track]
	if first {
		known.unplayable[c.Track] = true
	}
	st.known.Share(c.ID, known)
	st.mu.Unlock()
	if !first {
		return false
	}
	st.local.count.unplayable.Add(1)
	// If the room's owner is unreachable, only the subscriber is notified.
	err := st.do(c)
	if CodeOf(err) == Unavailable {
		st.out.Push(Unplayable{ID: c.ID, Track: c.Track, Why: c.Why, Codec: c.Codec})
		return true
	}
	return err == nil
}
