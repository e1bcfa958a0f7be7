package spreed

import (
	"context"
	"strings"
	"time"

	"dragoman/bridge"
)

// Clients of some dialects share a screen as a second participant, "Ann (screen)". A Spreed client
// sees that as Ann's screen, and not as another person with a black picture.

// screenSuffix ends the name of a participant who is somebody's screen.
const screenSuffix = " (screen)"

// orphanTime is how long a screen may outlive its owner before it is shown as a participant.
const orphanTime = 2 * time.Second

// ownerOf returns the member whose screen x is, or nil if x is a person.
func (m *meeting) ownerOf(x *member) *member {
	name, ok := strings.CutSuffix(x.Name, screenSuffix)
	if !ok || !x.virtual() || !x.camera.id.IsZero() {
		return nil
	}
	for _, o := range m.order {
		if o.Name == name && o.Dialect == x.Dialect && o.person == x.person && o != x {
			return o
		}
	}
	return nil
}

// shown returns the member as which the client sees a participant, or nil.
func (m *meeting) shown(id bridge.ParticipantID) *member {
	x := m.members[id]
	if x != nil && x.screenOf != nil {
		return x.screenOf
	}
	return x
}

// reveal shows a participant that has turned out to be more than a screen.
func (m *meeting) reveal(ctx context.Context, x *member) error {
	x.screenOf = nil
	m.order = append(m.order, x)
	return m.joined(ctx, x)
}

// orphans shows the screens of somebody who has left, unless they go, too.
func (m *meeting) orphans(x *member) {
	for _, o := range m.members {
		if o.screenOf != x {
			continue
		}
		m.s.after(orphanTime, func(ctx context.Context) error {
			if m.s.at != m || m.members[o.ID] != o || o.screenOf != x {
				return nil
			}
			return m.reveal(ctx, o)
		})
	}
}
