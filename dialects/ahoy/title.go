package ahoy

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// opensByTitle reports whether a client may join a room by its title. A title is no secret, so it must not replace an ID
// that is the room's only protection. Only Ahoy clients give a title to an ad hoc room.
func opensByTitle(room bridge.Info) bool {
	if room.Title == "" || room.Unlisted {
		return false
	}
	return room.Realm.IsAdHoc() || room.Realm == bridge.OperatorRealm && needsPasswordToSpeak(room)
}

func needsPasswordToSpeak(room bridge.Info) bool {
	hasPassword := room.Secured[bridge.Speaker] || room.Secured[bridge.Moderator]
	return hasPassword && room.RoleWithoutPassword() < bridge.Speaker
}

// conferenceName returns the name that members see. The screen sharing extension joins by this name (PROTOCOL.md
// 4.2), with the member's password. A member for whom the title would not open the room therefore sees its ID.
func conferenceName(room bridge.Info, hasPassword bool) string {
	if opensByTitle(room) && (hasPassword || room.Realm.IsAdHoc()) {
		return room.Title
	}
	return string(room.ID)
}

// findByTitle returns the only room that the request's conferenceID opens as a title.
func (h *connHandler) findByTitle(ctx context.Context, q joinBody) (bridge.RoomID, error) {
	person, isScreen := strings.CutSuffix(q.Name, screenSuffix)
	// Other rooms must not match, or the time of the response would reveal their titles.
	rooms, err := h.names.Find(ctx, func(r bridge.Info) bool {
		hasTitle := r.Title != "" && strings.TrimSpace(r.Title) == strings.TrimSpace(q.ConferenceID)
		return hasTitle && (opensByTitle(r) || isScreen && h.hasOldMember(ctx, r, person))
	})
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(rooms, func(r bridge.Info) bool { return !opensByTitle(r) }); i >= 0 {
		return rooms[i].ID, nil
	}
	if len(rooms) != 1 {
		return "", bridge.Errorf(bridge.NotFound, "there is no such conference")
	}
	if !rooms[0].Realm.IsAdHoc() && q.Password == "" { // the room might admit a listener
		return "", bridge.Errorf(bridge.Unauthenticated, "joining by the title needs the room's password")
	}
	return rooms[0].ID, nil
}

// hasOldMember reports whether a room has an Ahoy member with this name and this client's address on a node of 0.10.0.
// Such a node shows the title of any listed room, which the member's screen sharing extension then sends.
func (h *connHandler) hasOldMember(ctx context.Context, room bridge.Info, name string) bool {
	if room.Members == 0 || !h.conn.Remote.IsValid() {
		return false
	}
	at, _ := bridge.ReadRoom(ctx, h.conn.Env.Host, room.ID, Name) // a room that cannot be read has no such member
	return slices.ContainsFunc(slices.Concat(at.Participants, at.Elsewhere), func(p bridge.Participant) bool {
		isOld := p.Dialect == Name && !p.Shows.Has(bridge.ScreenByID)
		return isOld && p.Remote == h.conn.Remote && p.Name == strings.TrimSpace(name)
	})
}
