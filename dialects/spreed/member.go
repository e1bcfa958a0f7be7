package spreed

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
)

// member is another participant as this client sees it. Each client holds one per participant, so the struct is
// small and shares data where possible.
type member struct {
	ID       bridge.ParticipantID
	Name     string
	Dialect  string
	Attrs    map[string]string // shared; do not modify
	Can      bridge.Permissions
	Shows    bridge.Features
	Talking  bool
	Away     bool
	direct   bool // the client has offered or answered a call with the member that bypasses the server
	raised   bool
	joined   int64 // Unix time in nanoseconds
	person   unique.Handle[person]
	id       string // the Id that clients see
	rev      uint64
	camera   cameraState
	screenOf *member // the owner, if this participant is only a screen share
}

// person is equal for two participants that belong to the same user and address.
type person struct{ user, remote string }

// cameraState is the camera publication that is sent on the call with a member.
type cameraState struct {
	id           bridge.PublicationID // zero if the member has no camera
	audio, video bridge.TrackState
	codec        string // of the video
}

// update copies the participant's current state into the member.
func (m *member) update(p bridge.Participant) {
	m.ID, m.Name, m.Dialect, m.Attrs = p.ID, p.Name, p.Dialect, p.Attrs
	m.Can, m.Shows, m.Talking, m.Away, m.raised = p.Can, p.Shows, p.Talking, p.Away, !p.Hand.IsZero()
	m.joined, m.person = p.Joined.UnixNano(), personOf(p)
}

func personOf(p bridge.Participant) unique.Handle[person] {
	return unique.Make(person{string(p.User), p.Remote.String()})
}

// virtual reports whether the member uses another dialect. The server then acts as its Spreed client.
func (m *member) virtual() bool { return m.Dialect != Name }

func (m *member) address() address { return address{id: m.ID, virtual: m.virtual()} }

// revOf returns the Rev of a member (PROTOCOL.md 5.7). A Spreed session counts its own. For other members it is
// the number of seconds since they joined, which never decreases, even after a reconnect to another node.
func revOf(m *member, last uint64) uint64 {
	if !m.virtual() {
		rev, err := strconv.ParseUint(m.Attrs[attrRev], 10, 64)
		if err != nil {
			return last
		}
		return rev
	}
	since := time.Duration(time.Now().UnixNano() - m.joined)
	return max(last+1, 1+uint64(max(0, since)/time.Second))
}

// addMember adds a participant, or replaces its existing entry.
func (m *meeting) addMember(p bridge.Participant) *member {
	x := &member{id: unique.Make(m.handler.ids.of(p)).Value()}
	x.update(p)
	x.rev = revOf(x, 0)
	if old := m.members[p.ID]; old != nil {
		x.camera = old.camera
		m.order = slices.DeleteFunc(m.order, func(o *member) bool { return o == old })
	}
	m.members[p.ID] = x
	if x.screenOf = m.ownerOf(x); x.screenOf == nil {
		m.order = append(m.order, x)
	}
	return x
}

// sendOptions returns the options of the stream on the call with the member. Audio and video must be in one stream, or
// the client displays the participant twice. The connection for a screen has no audio.
func (m *member) sendOptions() bridge.SendOptions {
	return bridge.SendOptions{Stream: m.id, AllAudio: bridge.AudioOf(m.ID, bridge.Camera, bridge.Screen)}
}

// storeStream stores a publication.
func (m *meeting) storeStream(p bridge.Publication) {
	m.streams[p.ID] = p
	m.selectCamera(p.Owner)
}

// deleteStream deletes a publication.
func (m *meeting) deleteStream(p bridge.Publication) {
	delete(m.streams, p.ID)
	if x := m.members[p.Owner]; x != nil && x.camera.id == p.ID {
		x.camera = cameraState{}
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
	if m.members[id] == nil || len(all) == 0 {
		return
	}
	slices.SortFunc(all, func(a, b bridge.Publication) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	p := all[max(0, slices.IndexFunc(all, func(p bridge.Publication) bool { return p.Video != bridge.Absent }))]
	delete(m.streams, p.ID)
	m.members[id].camera = cameraState{p.ID, p.Audio, p.Video, p.VideoCodec.Name}
}

// camera returns the publication that is sent on the call with a member.
func (m *meeting) camera(id bridge.ParticipantID) (found bridge.Publication, ok bool) {
	x := m.members[id]
	if x == nil || x.camera.id.IsZero() {
		return found, false
	}
	return bridge.Publication{
		ID: x.camera.id, Owner: id, Source: bridge.Camera, Audio: x.camera.audio, Video: x.camera.video,
		VideoCodec: bridge.Codec{Name: x.camera.codec},
	}, true
}
