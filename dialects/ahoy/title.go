package ahoy

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// The screen sharing extension joins with the conference name that its user's page shows, and with that user's name and
// password (PROTOCOL.md 4.2). A title is no secret, so it admits only that extension.

// attrJoinName is the name with which a member has joined. Its extension still sends that name after a rename.
const attrJoinName = "ahoy.name"

// showsTitle reports whether a member sees the room's title in place of its ID. A client at a member's address can pose as
// the extension, so the title must not replace an ID that protects a defined room. Only Ahoy clients give a title to an ad hoc room.
func showsTitle(room bridge.Info, hasPassword bool) bool {
	if room.Title == "" || room.Unlisted {
		return false
	}
	return room.Realm.IsAdHoc() || hasPassword && room.Realm == bridge.OperatorRealm && needsPasswordToSpeak(room)
}

func needsPasswordToSpeak(room bridge.Info) bool {
	hasPassword := room.Secured[bridge.Speaker] || room.Secured[bridge.Moderator]
	return hasPassword && room.RoleWithoutPassword() < bridge.Speaker
}

// conferenceName returns the name that a member sees.
func conferenceName(room bridge.Info, hasPassword bool) string {
	if showsTitle(room, hasPassword) {
		return room.Title
	}
	return string(room.ID)
}

func (q joinBody) isScreen() bool { return strings.HasSuffix(q.Name, screenSuffix) }

// findByTitle returns the only room that has the request's conferenceID as its title, and the extension's user as a member.
func (h *connHandler) findByTitle(ctx context.Context, q joinBody) (bridge.RoomID, error) {
	notFound := bridge.Errorf(bridge.NotFound, "there is no such conference")
	if !q.isScreen() {
		return "", notFound
	}
	// Other rooms must not match, or the time of the response would reveal their titles.
	rooms, err := h.names.Find(ctx, func(r bridge.Info) bool {
		hasTitle := showsTitle(r, q.Password != "") && strings.TrimSpace(r.Title) == strings.TrimSpace(q.ConferenceID)
		return hasTitle && h.hasScreenUser(ctx, r, q)
	})
	if err != nil {
		return "", err
	}
	if len(rooms) != 1 {
		return "", notFound
	}
	return rooms[0].ID, nil
}

// chooseScreenRoom returns the room for an extension whose conferenceID is the ID of a room. A stranger can create a room
// that is named like another's title, and must not get the screen and the password that are meant for that other room.
func (h *connHandler) chooseScreenRoom(ctx context.Context, named bridge.Info, q joinBody) (bridge.RoomID, error) {
	if h.hasScreenUser(ctx, named, q) {
		return named.ID, nil
	}
	titled, err := h.findByTitle(ctx, q)
	if bridge.CodeOf(err) == bridge.NotFound {
		return named.ID, nil
	}
	return titled, err
}

// hasScreenUser reports whether a room has an Ahoy member with this client's address, and the name of the extension's user.
func (h *connHandler) hasScreenUser(ctx context.Context, room bridge.Info, q joinBody) bool {
	if room.Members == 0 || !h.conn.Remote.IsValid() {
		return false
	}
	name := cleanName(strings.TrimSuffix(q.Name, screenSuffix))
	at, _ := bridge.ReadRoom(ctx, h.conn.Env.Host, room.ID, Name) // a room that cannot be read has no such member
	return slices.ContainsFunc(slices.Concat(at.Participants, at.Elsewhere), func(p bridge.Participant) bool {
		joinName, known := p.Attrs[attrJoinName]
		return p.Dialect == Name && p.Remote == h.conn.Remote && (cleanName(p.Name) == name || known && joinName == name)
	})
}

func cleanName(name string) string { return strings.TrimSpace(bridge.SingleLine(name)) }
