package dialects

import (
	"cmp"
	"slices"

	"dragoman/bridge"
)

// A RoomFeed sends the publications of all other participants on one peer with PeerOptions.Mix or SwitchVideo. A
// dialect calls Load when the participant enters the room, and Observe with every event.
//
// Its methods return only server failures. A stream that has just ended or is forbidden is skipped.
type RoomFeed struct {
	// Only restricts the feed to the participants with this name or ID. Set it before Load.
	Only string
	// Except is a participant that the feed leaves out; it may be zero. Set it before Load.
	Except bridge.ParticipantID

	peer    bridge.Peer
	options bridge.SendOptions
	self    bridge.ParticipantID
	allowed bool                          // the participant may subscribe
	named   map[bridge.ParticipantID]bool // the participants that match Only
	streams []feedStream                  // oldest first
}

type feedStream struct {
	id    bridge.PublicationID
	owner bridge.ParticipantID
	sent  bool
}

// Load starts with a snapshot, before Attach.
func (f *RoomFeed) Load(at bridge.Snapshot) {
	f.self, f.allowed = at.Self.ID, !at.Waiting && at.Self.Can.Has(bridge.Subscribing)
	f.named, f.streams = map[bridge.ParticipantID]bool{}, nil
	for _, p := range at.Participants {
		f.match(p)
	}
	for _, pub := range at.Publications {
		f.streams = append(f.streams, feedStream{id: pub.ID, owner: pub.Owner})
	}
}

// Attach starts to send on a peer.
func (f *RoomFeed) Attach(peer bridge.Peer, o bridge.SendOptions) error {
	f.peer, f.options = peer, o
	return f.sync()
}

// Detach drops all streams from the peer. The feed then ignores events until the next Load.
func (f *RoomFeed) Detach() {
	f.allowed = false
	_ = f.sync() // the session may have dropped the streams, or closed the peer
	*f = RoomFeed{Only: f.Only, Except: f.Except}
}

// Observe applies a room event.
func (f *RoomFeed) Observe(e bridge.Event) error {
	if f.named == nil { // not loaded
		return nil
	}
	switch e := e.(type) {
	case bridge.Joined:
		f.match(e.P)
	case bridge.Changed:
		if e.P.ID == f.self {
			f.allowed = e.P.Can.Has(bridge.Subscribing)
		} else if !f.match(e.P) {
			return nil
		}
		return f.sync()
	case bridge.Left:
		delete(f.named, e.P.ID)
	case bridge.Published:
		f.streams = append(f.streams, feedStream{id: e.Pub.ID, owner: e.Pub.Owner})
		return f.update(&f.streams[len(f.streams)-1], f.wants(e.Pub.Owner))
	case bridge.PublicationChanged: // a skipped stream may be available now
		if i := f.find(e.Pub.ID); i >= 0 {
			return f.update(&f.streams[i], f.wants(e.Pub.Owner))
		}
	case bridge.Unpublished:
		if i := f.find(e.Pub.ID); i >= 0 {
			err := f.update(&f.streams[i], false)
			f.streams = slices.Delete(f.streams, i, i+1)
			return err
		}
	}
	return nil
}

func (f *RoomFeed) find(id bridge.PublicationID) int {
	return slices.IndexFunc(f.streams, func(s feedStream) bool { return s.id == id })
}

// match records whether a participant matches Only, and reports whether that has changed.
func (f *RoomFeed) match(p bridge.Participant) bool {
	is := f.Only != "" && (p.Name == f.Only || p.ID.String() == f.Only)
	if is == f.named[p.ID] {
		return false
	}
	f.named[p.ID] = is
	return true
}

func (f *RoomFeed) wants(owner bridge.ParticipantID) bool {
	return f.allowed && owner != f.self && owner != f.Except && (f.Only == "" || f.named[owner])
}

func (f *RoomFeed) sync() (err error) {
	for i := range f.streams {
		err = cmp.Or(err, f.update(&f.streams[i], f.wants(f.streams[i].owner)))
	}
	return err
}

func (f *RoomFeed) update(s *feedStream, send bool) (err error) {
	switch {
	case f.peer == nil || send == s.sent:
		return nil
	case send:
		err = f.peer.Send(s.id, f.options)
	default:
		err = f.peer.Drop(s.id)
	}
	if s.sent = send && err == nil; !IsServerFailure(err) {
		return nil
	}
	return err
}
