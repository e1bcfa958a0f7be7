package spreed

import (
	"context"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// Clients of some dialects share a screen as a second participant, "Ann (screen)". A Spreed client sees that
// participant as Ann's screen, and not as another participant with black video.

// screenSuffix ends the name of a participant that is another participant's screen share.
const screenSuffix = " (screen)"

// orphanTime is how long a screen may outlive its owner before it is shown as a participant.
const orphanTime = 2 * time.Second

// ownerOf returns the member whose screen x is, or nil if x is a person.
func (m *meeting) ownerOf(x *member) *member {
	name, ok := strings.CutSuffix(x.Name, screenSuffix)
	if !ok || !x.virtual() || !x.camera.id.IsZero() {
		return nil
	}
	for _, o := range m.listVisible() {
		if o.Name == name && o.Dialect == x.Dialect && o.person == x.person && o.ID != x.ID {
			return o
		}
	}
	return nil
}

// visibleMember returns the member that represents a participant to the client (the owner, for a screen), or nil.
func (m *meeting) visibleMember(id bridge.ParticipantID) *member {
	x := m.members.Get(id)
	if x != nil && x.screenOf != nil {
		return x.screenOf
	}
	return x
}

// showAsParticipant announces a member that was hidden as a screen share.
func (m *meeting) showAsParticipant(ctx context.Context, x *member) error {
	x.screenOf = nil
	m.unlistScreen(x)
	return m.announceMember(ctx, x)
}

// showOrphanedScreens announces the screens of a departed member as participants, unless they also leave within
// orphanTime.
func (m *meeting) showOrphanedScreens(x *member) {
	for _, o := range m.screenMembers {
		if o.screenOf != x {
			continue
		}
		m.handler.after(orphanTime, func(ctx context.Context) error {
			if m.handler.meeting != m || m.members.Get(o.ID) != o || o.screenOf != x {
				return nil
			}
			return m.showAsParticipant(ctx, o)
		})
	}
}

func (m *meeting) unlistScreen(x *member) {
	m.screenMembers = slices.DeleteFunc(m.screenMembers, func(o *member) bool { return o == x })
}
