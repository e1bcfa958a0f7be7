package bridge

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// pictureWait is how long a peer's reports of undecodable video wait for the picture that would make them false.
const pictureWait = 5 * time.Second

// Layout is the arrangement of a room picture, which shows the videos of a room as one. The zero value stands for no picture.
type Layout string

// The layouts. A shared screen takes the largest place in both.
const (
	GridLayout    Layout = "grid"
	SpeakerLayout Layout = "speaker"
)

// PictureCodecs returns the codecs of room pictures, the preferred one first.
func PictureCodecs() []string { return []string{"VP8", "H264"} }

// Pictures composes the room pictures of a node. Package media/live/mcu implements it.
type Pictures interface {
	// Watch adds a viewer to a picture, and starts the picture if necessary. It does not block.
	Watch(PictureRequest) PictureViewer
}

// PictureRequest selects a room picture for a viewer.
type PictureRequest struct {
	PictureChoice
	// Wake is called, from any goroutine, when the viewer must call Sync.
	Wake func()
	// Revoke is called when the room has stopped all of the viewer's subscriptions, and its peer has the picture. It must
	// neither block nor call the viewer.
	Revoke func()
}

// PictureChoice is the comparable part of a PictureRequest.
type PictureChoice struct {
	Room   RoomID
	Layout Layout
	Codec  string        // one of PictureCodecs
	Viewer ParticipantID // as the room lists it
}

// PictureViewer is one peer's subscription to a room picture. Its methods must not be called concurrently.
type PictureViewer interface {
	// Sync calls send with the publication that carries the picture. That is zero while the picture is not running, or
	// differs from what the viewer may receive. The peer must have dropped any other picture when send returns.
	Sync(send func(PublicationID))
	// Err returns why the node does not compose the picture now, or nil. The node retries by itself.
	Err() error
	// Close removes the viewer. The peer must have dropped the picture.
	Close()
}

// SetPictures enables Session.ShowPicture.
func (l *Local) SetPictures(p Pictures) { l.pictures.Store(&p) }

// MayWatch reports whether the room's rules let a participant see a publication's video and the name of its owner.
func (p Participant) MayWatch(owner Participant, pub Publication) bool {
	isListed := !owner.IsRemote() || AllowsViewer(owner.Attrs[AttrViewers], p.ViewerName())
	return p.Can.Has(Subscribing) && isListed && pub.Allows(p.ID, Video)
}

// IsRestricted reports whether MayWatch can differ among the participants that may subscribe.
func (p Publication) IsRestricted(owner Participant) bool {
	return p.Audience != nil || len(p.Except) > 0 || owner.IsRemote() && owner.Attrs[AttrViewers] != ""
}

// pictureLine puts a room picture on the video m-line of a peer.
type pictureLine struct {
	peer *peerConn

	mu     sync.Mutex // taken before the session's mutex, and held during calls to the engine and the viewer
	closed bool
	layout Layout
	codecs []string // that the client may be able to decode, in order of preference
	choice PictureChoice
	viewer PictureViewer // nil: none
	sent   PublicationID

	expectedUntil time.Time         // see pictureWait
	deferred      []PeerUndecodable // about the switched video
}

// ShowPicture replaces the video of a peer with PeerOptions.SwitchVideo by a room picture, or returns to that video for the
// zero Layout. The choice follows the session into other rooms. The peer has the switched video whenever it cannot
// have the picture; the error, if any, is the present reason.
func (s *Session) ShowPicture(peer Peer, layout Layout) error {
	p := s.state.findPicture(peer.ID())
	if p == nil {
		return Errorf(NotSupported, "the peer is closed, or has no switched video")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.layout = layout
	p.update()
	switch {
	case layout == "":
	case s.state.local.pictures.Load() == nil:
		return Errorf(NotSupported, "this server composes no video")
	case len(p.codecs) == 0:
		return Errorf(NotSupported, "a composed video needs the codec VP8 or H264")
	case p.viewer != nil:
		return p.viewer.Err()
	}
	return nil
}

// findPicture returns the pictureLine of an open peer with switched video, which it creates if necessary, or nil.
func (st *sessionState) findPicture(id PeerID) *pictureLine {
	st.mu.Lock()
	defer st.mu.Unlock()
	if i := slices.IndexFunc(st.pictures, func(p *pictureLine) bool { return p.peer.ID() == id }); i >= 0 {
		return st.pictures[i]
	}
	i := slices.IndexFunc(st.peers, func(pc *peerConn) bool { return pc.ID() == id && pc.video != nil })
	if i < 0 {
		return nil
	}
	p := &pictureLine{peer: st.peers[i], codecs: PictureCodecs()}
	if only := p.peer.video.codec; only != "" {
		p.codecs = slices.DeleteFunc(p.codecs, func(name string) bool { return name != only })
	} else if slices.Contains(st.codecs, "H264") { // the codec of the switched video, which some players keep
		slices.Reverse(p.codecs)
	}
	st.pictures = append(slices.Clip(st.pictures), p)
	return p
}

func (st *sessionState) listPictures() []*pictureLine {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.pictures
}

// updatePictures applies the session's room and permissions, and the changes of the pictures themselves.
func (st *sessionState) updatePictures() {
	for _, p := range st.listPictures() {
		p.mu.Lock()
		p.update()
		p.mu.Unlock()
	}
}

// interceptUndecodable reports whether a room picture takes over an event. A peer that cannot decode its picture tries the
// next codec. A report about its switched video waits, because the picture shows that video in another codec.
func (st *sessionState) interceptUndecodable(e PeerUndecodable) (intercepted bool) {
	if e.Track != Video || e.Backup || e.Pub.IsZero() || st.withholds(e.Pub) {
		return false
	}
	for _, p := range st.listPictures() {
		p.mu.Lock()
		switch {
		case p.sent == e.Pub:
			p.codecs, intercepted = slices.DeleteFunc(p.codecs, func(name string) bool { return name == p.choice.Codec }), true
		case !p.sent.IsZero() || p.isExpected():
			p.deferred, intercepted = append(p.deferred, e), true
			time.AfterFunc(time.Until(p.expectedUntil), st.wake)
		}
		p.mu.Unlock()
	}
	return intercepted
}

// isExpected reports whether the picture is probably about to arrive. The lock is held.
func (p *pictureLine) isExpected() bool {
	return p.viewer != nil && time.Now().Before(p.expectedUntil) && p.viewer.Err() == nil
}

// settleReports discards the deferred reports if the picture has arrived, and repeats them if it does not come. The engine
// reports a video again when the peer returns to it. The lock is held.
func (p *pictureLine) settleReports() {
	if len(p.deferred) == 0 || p.sent.IsZero() && p.isExpected() {
		return
	}
	if p.sent.IsZero() {
		for _, e := range p.deferred {
			p.peer.state.out.Push(e)
		}
	}
	p.deferred = nil
}

// closePicture follows the end of the engine's peer. Any goroutine may call it.
func (pc *peerConn) closePicture() {
	st := pc.state
	st.mu.Lock()
	i := slices.IndexFunc(st.pictures, func(p *pictureLine) bool { return p.peer == pc })
	if i < 0 {
		st.mu.Unlock()
		return
	}
	p := st.pictures[i]
	st.pictures = slices.Delete(slices.Clone(st.pictures), i, i+1)
	st.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.leave()
}

// choose returns the picture that the peer needs now, or zero. The lock is held.
func (p *pictureLine) choose() PictureChoice {
	st := p.peer.state
	room := st.currentRoom()
	st.mu.Lock()
	defer st.mu.Unlock()
	if p.closed || p.layout == "" || len(p.codecs) == 0 || st.waiting || !st.can.Has(Subscribing) {
		return PictureChoice{}
	}
	return PictureChoice{Room: room, Layout: p.layout, Codec: p.codecs[0], Viewer: cmp.Or(st.listedAs, st.self)}
}

// update runs in the session's goroutine. The lock is held.
func (p *pictureLine) update() {
	st := p.peer.state
	was, chosen := p.sent, p.choice
	if choice, pictures := p.choose(), st.local.pictures.Load(); choice != p.choice && pictures != nil {
		p.drop()
		previous := p.viewer
		if p.choice, p.viewer = choice, nil; choice != (PictureChoice{}) {
			p.viewer = (*pictures).Watch(PictureRequest{PictureChoice: choice, Wake: st.wake, Revoke: func() { p.revoke(choice) }})
			p.expectedUntil = time.Now().Add(pictureWait)
		}
		if previous != nil { // last, so that a change of the codec does not restart the picture
			previous.Close()
		}
	}
	if p.viewer != nil {
		p.viewer.Sync(p.send)
	}
	p.settleReports()
	if p.sent != was || p.choice != chosen {
		st.switchVideos()
	}
}

// send replaces the publication that the peer gets. The lock is held.
func (p *pictureLine) send(pub PublicationID) {
	if pub == p.sent {
		return
	}
	p.drop()
	o := SendOptions{NoAudio: true, Codecs: [2]Codec{Video: {Name: p.choice.Codec}}}
	if pub.IsZero() || p.peer.Peer.Send(pub, o) != nil { // after an error, the peer keeps the switched video
		return
	}
	p.sent = pub
	p.peer.state.mu.Lock()
	defer p.peer.state.mu.Unlock()
	p.peer.video.picture = pub
}

// drop stops the picture, and leaves the video m-line empty. The lock is held.
func (p *pictureLine) drop() {
	if p.sent.IsZero() {
		return
	}
	_ = p.peer.Peer.Drop(p.sent) // fails only if the peer is closed
	p.peer.state.mu.Lock()
	defer p.peer.state.mu.Unlock()
	p.sent, p.peer.video.picture, p.peer.video.shown = PublicationID{}, PublicationID{}, PublicationID{}
}

// leave removes the viewer. The lock is held.
func (p *pictureLine) leave() {
	if p.drop(); p.viewer != nil {
		p.viewer.Close()
	}
	p.choice, p.viewer = PictureChoice{}, nil
}

// pausePictures ends the pictures until the next update. Any goroutine may call it.
func (st *sessionState) pausePictures() {
	for _, p := range st.listPictures() {
		p.mu.Lock()
		p.leave()
		p.mu.Unlock()
	}
}

// revoke ends a picture that the session has not dropped after stallTime. Any goroutine may call it.
func (p *pictureLine) revoke(choice PictureChoice) {
	time.AfterFunc(stallTime, func() {
		p.mu.Lock()
		isStalled := p.choice == choice && !p.sent.IsZero()
		if isStalled {
			p.leave()
		}
		if p.mu.Unlock(); isStalled {
			p.peer.state.wake()
		}
	})
}
