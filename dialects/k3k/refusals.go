package k3k

import (
	"errors"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// refusalReasons explains the error codes that a user of the web frontend can cause.
var refusalReasons = map[string]bridge.NoticeKind{
	insufficient:           "refusal.noPermission",
	"raise_hands_disabled": "refusal.handsDisabled",
	"nothing_to_do":        "refusal.roleUnchanged",
	"target_is_room_owner": "refusal.ownerRole",

	"cannot_ban_guest":                       "refusal.banGuest",
	"cannot_send_room_owner_to_waiting_room": "refusal.ownerWaiting",
	"cannot_change_name_of_registered_users": "refusal.renameAccount",
	"invalid_display_name":                   "refusal.nameLength",

	"already_recording":     "refusal.alreadyRecording",
	"invalid_recording_id":  "refusal.noRecording",
	"timer_already_running": "refusal.timerRunning",
	"invalid_duration":      "refusal.duration",

	"invalid_topic_length":       "refusal.topicLength",
	"invalid_choice_count":       "refusal.choiceCount",
	"invalid_choice_description": "refusal.choiceLength",
	"still_running":              "refusal.pollRunning",
	"invalid_poll_id":            "refusal.pollEnded",
	"invalid_choice_id":          "refusal.choiceInvalid",
	"voted_already":              "refusal.voted",
}

// sendRefusal sends an error message. A chat line follows for the web frontend, which displays only the errors of
// breakout rooms and those that the media namespace defines (PROTOCOL.md 13.7).
func (h *connHandler) sendRefusal(namespace string, d errorDoc, cause error) error {
	if err := h.send(namespace, "error", d); err != nil {
		return err
	}
	reason := bridge.NewNotice(refusalReasons[d.Error])
	if _, ok := errors.AsType[*bridge.Error](cause); ok {
		reason = bridge.ReasonOf(cause)
	}
	isDisplayed := namespace == nsBreakout || d.Error == permissionError
	showsChat := h.membership != nil && h.isWebFrontend()
	if isDisplayed || reason.IsZero() || !showsChat {
		return nil
	}
	return h.membership.sendNotice(notice.Refused(reason))
}

// isWebFrontend reports whether the client is OpenTalk's page, and not Mustang, a gateway or the lobby.
func (h *connHandler) isWebFrontend() bool {
	return !h.wantsRoomInfo && h.claims.Caller == bridge.NoRole && (h.modern || h.frontend != baseFrontend())
}
