package k3k_test

import "testing"

func TestFrontendReadsRefusalsInTheChat(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		ann.act("chat", "disable_chat", fields{})
		ann.act("moderation", "disable_raise_hands", fields{})
		poll := fields{"topic": "?", "live": true, "choices": []string{"Mon", "Tue"}, "duration": 60}
		s.contains(ann.act("polls", "start", poll), "invalid_topic_length", "the topic is too short")
		s.contains(ann.act("moderation", "ban", fields{"target": gus.id}), "cannot_ban_guest", "but not banned")
		s.contains(ann.act("moderation", "change_display_name", fields{"target": ann.id, "new_name": "A"}), "only guests and callers")
		s.contains(gus.act("control", "raise_hand", fields{}), "raising hands is disabled")
		s.contains(gus.act("recording", "start", fields{}), "you do not have the permission")
		s.contains(gus.act("chat", "enable_chat", fields{}), "Your request was refused")
		s.contains(gus.say("hello"), `"error":"chat_disabled"`, "Your message was not delivered")

		s.contains(ann.act("breakout", "stop", fields{}), "inactive", "!message_sent")
		s.contains(gus.act("media", "moderator_disable_force_mute", fields{}), "permission_denied", "!message_sent")
	})
}
