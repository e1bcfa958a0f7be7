package spreed

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
)

// member is another participant as this client sees it. It is changed only after pinMember, or between Edit and
// shareMember.
type member struct {
	memberState
	Attrs map[string]string // shared; do not modify
}

// memberState holds the comparable fields of a member.
type memberState struct {
	ID       bridge.ParticipantID
	Name     string
	Dialect  string
	Can      bridge.Permissions
	Shows    bridge.Features
	Talking  bool
	Away     bool
	direct   bool // the client has offered or answered a call with the member that bypasses the server
	raised   bool
	pinned   bool  // see pinMember
	joined   int64 // Unix time in nanoseconds
	person   unique.Handle[person]
	id       string // the Id that clients see
	rev      uint64 // see currentRev
	camera   cameraState
	screenOf *member // the owner, if this participant is only a screen share

	dependent bool
}

func (m *member) equal(o *member) bool {
	return m.memberState == o.memberState && maps.Equal(m.Attrs, o.Attrs)
}

// resetMembers empties the meeting.
func (m *meeting) resetMembers() {
	m.members = bridge.NewRoster[bridge.ParticipantID](m.session, (*member).equal)
	m.screenMembers, m.loaded = nil, time.Now()
}

// pinMember returns a pointer that follows the member's changes until it leaves.
func (m *meeting) pinMember(x *member) *member {
	own := m.members.Edit(x.ID)
	if own == nil {
		return new(*x)
	}
	own.pinned = true
	return own
}

// shareMember ends the editing of a member that is not pinned.
func (m *meeting) shareMember(x *member) {
	if !x.pinned {
		m.members.Share(x.ID, x)
	}
}

// listVisible returns the members that the client sees, in the order of joining.
func (m *meeting) listVisible() []*member {
	all := slices.DeleteFunc(m.members.Values(), func(x *member) bool { return x.screenOf != nil })
	slices.SortFunc(all, func(a, b *member) int { return cmp.Compare(a.joined, b.joined) })
	return all
}

func (m *meeting) countVisible() int { return m.members.Len() - len(m.screenMembers) }

// firstVirtual returns the oldest visible member of another dialect, or nil.
func (m *meeting) firstVirtual() *member { return m.firstVirtualIf(func(*member) bool { return true }) }

func (m *meeting) firstVirtualIf(match func(*member) bool) (first *member) {
	for _, x := range m.members.All() {
		if x.virtual() && x.screenOf == nil && match(x) && (first == nil || x.joined < first.joined) {
			first = x
		}
	}
	return first
}

// person is equal for two participants that belong to the same user and address.
type person struct{ user, remote string }

// cameraState is the camera publication that is sent on the call with a member.
type cameraState struct {
	id           bridge.PublicationID // zero if the member has no camera
	audio, video bridge.TrackState
	codec        string // of the video
	private      bool   // it has an audience
}

// update copies the participant's current state into the member.
func (m *member) update(p bridge.Participant) {
	m.ID, m.Name, m.Dialect, m.Attrs = p.ID, p.Name, p.Dialect, p.Attrs
	m.Can, m.Shows, m.Talking, m.Away, m.raised = p.Can, p.Shows, p.Talking, p.Away, !p.Hand.IsZero()
	m.joined, m.person, m.dependent = p.Joined.UnixNano(), personOf(p), p.Dependent
}

func personOf(p bridge.Participant) unique.Handle[person] {
	return unique.Make(person{string(p.User), p.Remote.String()})
}

// virtual reports whether the member uses another dialect. The server then acts as its Spreed client.
func (m *member) virtual() bool { return m.Dialect != Name }

func (m *member) address() address { return address{id: m.ID, virtual: m.virtual()} }

// revOf returns the Rev of a member (PROTOCOL.md 5.7). A Spreed session counts its own. For other members it is
// the number of seconds since they joined, which never decreases, even after a reconnect to another node.
func revOf(m *member, last uint64, now time.Time) uint64 {
	if !m.virtual() {
		rev, err := strconv.ParseUint(m.Attrs[attrRev], 10, 64)
		if err != nil {
			return last
		}
		return rev
	}
	since := time.Duration(now.UnixNano() - m.joined)
	return max(last+1, 1+uint64(max(0, since)/time.Second))
}

// currentRev returns the Rev that the client has for a member. That of an unchanged member of the snapshot is not
// stored, because it differs between clients.
func (m *meeting) currentRev(x *member) uint64 {
	if x.rev == 0 {
		return revOf(x, 0, m.loaded)
	}
	return x.rev
}

// addMember adds a participant, or replaces its existing entry.
func (m *meeting) addMember(p bridge.Participant, inSnapshot bool) *member {
	type idKey address
	var x member
	x.update(p)
	id, _ := m.session.EncodeOnce(idKey(x.address()), func() ([]byte, error) { return []byte(m.handler.ids.of(p)), nil })
	x.id = string(id)
	if !inSnapshot || !x.virtual() {
		x.rev = revOf(&x, 0, time.Now())
	}
	if old := m.members.Get(p.ID); old != nil {
		x.camera = old.camera
		m.unlistScreen(old)
	}
	owner := m.ownerOf(&x)
	if owner == nil {
		return m.members.Put(p.ID, x)
	}
	x.screenOf, x.pinned = m.pinMember(owner), true
	screen := m.members.Add(p.ID, x)
	m.screenMembers = append(m.screenMembers, screen)
	return screen
}

// sendOptions returns the options of the stream on the call with the member. Audio and video must be in one stream, or
// the client displays the participant twice. The connection for a screen has no audio.
func (m *member) sendOptions() bridge.SendOptions {
	return bridge.SendOptions{Stream: m.id, AllAudio: bridge.AudioOf(m.ID, bridge.Camera, bridge.Screen)}
}

// storeStream stores a publication.
func (m *meeting) storeStream(p bridge.Publication) {
	if p.ID == m.calls.up.id {
		m.calls.up.audience = p.Audience // a move or a failover may restore an earlier one
	}
	if x := m.members.Get(p.Owner); x != nil && x.camera.id.IsZero() && p.Source == bridge.Camera {
		delete(m.streams, p.ID)
		m.setCamera(x, cameraStateOf(p)) // its only camera
		return
	}
	m.streams[p.ID] = p
	m.selectCamera(p.Owner)
}

// deleteStream deletes a publication.
func (m *meeting) deleteStream(p bridge.Publication) {
	delete(m.streams, p.ID)
	if x := m.members.Get(p.Owner); x != nil && x.camera.id == p.ID {
		m.setCamera(x, cameraState{})
		m.selectCamera(x.ID)
	}
}

// selectCamera moves one of a member's camera publications from streams to member.camera: the one with the lowest id,
// among those with video if there are any.
func (m *meeting) selectCamera(id bridge.ParticipantID) {
	if was, ok := m.camera(id); ok && m.streams[was.ID].ID.IsZero() {
		m.streams[was.ID] = was
	}
	var all []bridge.Publication
	for _, p := range m.streams {
		if p.Owner == id && p.Source == bridge.Camera {
			all = append(all, p)
		}
	}
	if m.members.Get(id) == nil || len(all) == 0 {
		return
	}
	slices.SortFunc(all, func(a, b bridge.Publication) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	p := all[max(0, slices.IndexFunc(all, func(p bridge.Publication) bool { return p.Video != bridge.Absent }))]
	delete(m.streams, p.ID)
	m.setCamera(m.members.Get(id), cameraStateOf(p))
}

func cameraStateOf(p bridge.Publication) cameraState {
	return cameraState{p.ID, p.Audio, p.Video, p.VideoCodec.Name, p.Audience != nil}
}

func (m *meeting) setCamera(x *member, c cameraState) {
	if x.pinned {
		x.camera = c
		return
	}
	next := *x
	next.camera = c
	m.members.Put(x.ID, next)
}

// camera returns the publication that is sent on the call with a member.
func (m *meeting) camera(id bridge.ParticipantID) (found bridge.Publication, ok bool) {
	x := m.members.Get(id)
	if x == nil || x.camera.id.IsZero() {
		return found, false
	}
	found = bridge.Publication{
		ID: x.camera.id, Owner: id, Source: bridge.Camera, Audio: x.camera.audio, Video: x.camera.video,
		VideoCodec: bridge.Codec{Name: x.camera.codec},
	}
	if x.camera.private {
		found.Audience = &bridge.Audience{} // the session enforces the real one
	}
	return found, true
}
