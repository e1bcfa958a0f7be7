package k3k

import (
	"context"
	"maps"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// attrDetails marks an event with show_meeting_details.
const attrDetails = Name + "/show_details"

// The content of the web frontend's dialog "Meeting details" (PROTOCOL.md 13.7).
type (
	meetingDetails struct {
		Invite  persist.InviteCode `json:"invite_code_id,omitzero"`
		CallIn  *callIn            `json:"call_in,omitempty"`
		Streams []streamingLink    `json:"streaming_links"`
	}
	streamingLink struct {
		Name string `json:"name"`
		URL  string `json:"url"`
	}
	roomDetails struct {
		ID       bridge.RoomID `json:"id"`
		Password *string       `json:"password,omitempty"`
		Owner    ownerName     `json:"created_by"`
	}
	ownerName struct {
		First string `json:"firstname"`
		Last  string `json:"lastname"`
		Name  string `json:"display_name"`
	}
)

func setShowsDetails(m *persist.Meeting, on bool) {
	attrs := map[string]string{attrDetails: "true"}
	maps.Copy(attrs, m.Attrs)
	if !on {
		delete(attrs, attrDetails)
	}
	m.Attrs = attrs
}

// addDetails adds the meeting's details to join_success. Only the owner gets the room's credentials, because they would
// outlast the invitation of any other participant.
func (h *connHandler) addDetails(ctx context.Context, j *joinSuccess, links []streamingLink) error {
	if j.EventInfo == nil || !j.EventInfo.showsDetails || !h.frontend.mayHave(sinceDetails) {
		return nil
	}
	srv, id := h.server, h.claims.Room
	room, err := srv.env.Schedule().Rooms().Get(ctx, id)
	if err != nil {
		return err
	}
	owner, err := srv.profileOf(ctx, room.Creator)
	if err != nil {
		return err
	}
	j.RoomInfo = &roomDetails{ID: id, Owner: ownerName{owner.First, owner.Last, owner.DisplayName}}
	j.EventInfo.Room, j.EventInfo.Details = id, &meetingDetails{Streams: links}
	if !h.claims.Owner {
		return nil
	}
	number, err := srv.dialInFieldsOf(srv.env.Schedule().PINs.OfRoom(ctx, id))
	if err != nil {
		return err
	}
	j.RoomInfo.Password, j.EventInfo.Details.CallIn = password(room), number.CallIn
	invites, _, err := srv.env.Schedule().Invites().List(ctx, id, 0, srv.cfg.Limits.Invites)
	for _, i := range invites {
		if i.Expires.IsZero() && srv.env.Schedule().Links.IsActive(ctx, i) { // the link for all guests (DECISIONS.md 23)
			j.EventInfo.Details.Invite = i.Code
			break
		}
	}
	return err
}
