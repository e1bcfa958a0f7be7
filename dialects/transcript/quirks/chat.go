package quirks

import (
	"slices"
	"strings"
)

// HasChat reports whether a field holds words that a user has written or spoken, in itself or in the values below it.
// path leads to the field, and parent is the object that has it. The text may also be a server's notice.
func (d *Dialect) HasChat(path []string, parent map[string]any) bool {
	if d.inMeeting && endsWith(path, "chat.text") {
		return true
	}
	return d.hasChat != nil && d.hasChat(path, parent)
}

// WrapsChat reports whether a chat text is JSON, in which "chat" has the words. Other JSON is an application's data.
func (d *Dialect) WrapsChat(path []string) bool { return d.wrapsChat && endsWith(path, "message.text") }

// IsPayload reports whether a field of an HTTP request is a data packet in base64, which may be a chat message.
func (d *Dialect) IsPayload(path []string) bool {
	return d.payload != "" && slices.Equal(path, []string{d.payload})
}

// endsWith reports whether the last two keys of a path are in a list of the form "parent.key".
func endsWith(path []string, list string) bool {
	return len(path) > 1 && listed(list, strings.Join(path[len(path)-2:], "."))
}

func hasAhoyChat(path []string, _ map[string]any) bool { return endsWith(path, "message.text") }

func hasK3KChat(path []string, parent map[string]any) bool {
	isBroadcastOrSearch := endsWith(path, "payload.text payload.term") && parent["action"] != nil
	return isBroadcastOrSearch || path[len(path)-1] == "content" && !endsWith(path, "choices.content")
}

// hasLobbyChat excludes the requests in which the text is a poll's topic or a timer's title. Only requests have it at the top.
func hasLobbyChat(path []string, parent map[string]any) bool {
	return path[len(path)-1] == "text" && (len(path) > 1 || !listed("startPoll startTimer", at(parent, "type")))
}

// hasNkMEDIAChat selects all of the sender's fields, because a message may have any.
func hasNkMEDIAChat(path []string, parent map[string]any) bool {
	key := path[len(path)-1]
	if _, isText := parent[key].(string); key == "msg" && isText {
		return true
	}
	isMessage := parent["msg_id"] != nil || endsWith(path[:len(path)-1], "data.msg")
	return isMessage && !listed("type msg_id user_id session_id conf_id room_id timestamp timestmap", key) //nolint:misspell // see nkmedia
}

func hasSpreedChat(path []string, _ map[string]any) bool {
	return endsWith(path, "Chat.Message FileInfo.name Status.Geolocation")
}
