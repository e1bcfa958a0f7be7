package guards

import "dragoman/bridge"

// rule is a column of the table: a state of the room or of the actor that allows or forbids actions.
type rule struct {
	name string
	// may reports whether the room model allows an action, and whether the rule applies to it at all.
	may func(d *action, more bridge.Permissions) (may, concerns bool)
	// room modifies the room's Spec.
	room func(*bridge.Spec)
	// before runs after the room is created and before the actor joins.
	before func(*fixture)
	// after runs when the actor has joined and prepared its request.
	after func(*fixture)
	// blocksJoin means that the actor cannot enter, so everything it receives counts, from the start.
	blocksJoin bool
	// again makes the actor rejoin; with asGuest, without its account.
	again, asGuest bool
	// moderator makes the actor a moderator.
	moderator bool
	// mayRejoin means that the actor may join again as a new participant.
	mayRejoin bool
	// full means that the actor is only excluded by the participant limit.
	full bool
	// guest makes the actor join without an account, in dialects that have guests.
	guest bool
	// lists means that the rule applies to room listings.
	lists bool
	// receiveOnly makes the actor join receive-only, in dialects that support it.
	receiveOnly bool
	// needsCredential means that the room requires a password, invitation or account.
	needsCredential bool
	// secret is the password that the actor sends.
	secret string
}

func always(may bool) func(*action, bridge.Permissions) (bool, bool) {
	return func(*action, bridge.Permissions) (bool, bool) { return may, true }
}

// allowedFor returns a rule.may function that allows a role's permissions.
func allowedFor(role bridge.Role) func(*action, bridge.Permissions) (bool, bool) {
	return func(d *action, more bridge.Permissions) (bool, bool) {
		return role.Permissions().Has(d.needs | more), true
	}
}

// rules returns the columns: the roles, each single permission, and every way to exclude or mute a participant.
func rules() []rule {
	all := []rule{
		{name: "a moderator", moderator: true, may: always(true), after: promote},
		{name: "a speaker", may: allowedFor(bridge.Speaker), lists: true},
		{name: "a listener", may: allowedFor(bridge.Listener), room: speakersSecret, receiveOnly: true},
		{name: "made a listener", may: allowedFor(bridge.Listener), after: func(s *fixture) { s.setRole(bridge.Listener) }},
	}
	for _, p := range permissions() {
		all = append(all, rule{
			name: "a moderator without " + p.name, moderator: true,
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.needs&p.value != 0 },
			after: func(s *fixture) {
				promote(s)
				s.forEachOther(func(id bridge.ParticipantID) bridge.Command { return bridge.Permit{Target: id, Remove: p.value} })
			},
		})
	}
	all = append(all,
		rule{
			name: "while chat is off", moderator: true, after: func(s *fixture) { promote(s); s.must(bridge.AllowChat{}) },
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.chat },
		},
		rule{
			name: "while hands are off", moderator: true, after: func(s *fixture) { promote(s); s.must(bridge.AllowHands{}) },
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.hands },
		},
		rule{
			name: "unlisted", lists: true, room: func(s *bridge.Spec) { s.Unlisted = true },
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.outside },
		},
		rule{
			name: "with a random name", lists: true, room: useRandomName,
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.outside },
		},
		rule{
			name: "force-muted", after: forceMute,
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.voice },
		},
		rule{
			name: "force-muted, and rejoins", after: func(s *fixture) { forceMute(s); kickOthers(false)(s) }, again: true,
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d.voice },
		},
		rule{name: "while microphones are disabled", after: disableMicrophones, may: allowsOnlyVideo},
		rule{name: "joins while microphones are disabled", before: disableMicrophones, may: allowsOnlyVideo},
		rule{name: "while screens are limited", after: limitScreens, may: allowsScreen(false)},
		rule{name: "joins while screens are limited", before: limitScreens, may: allowsScreen(false)},
		rule{name: "a presenter", before: limitScreens, after: withPresentingPeer(choosePresenters), may: allowsScreen(true)},
		rule{name: "promoted while screens are limited", moderator: true, before: limitScreens, after: withPresentingPeer(promote), may: allowsScreen(true)},
		rule{name: "after screens were limited", before: limitScreens, after: freeScreens, may: allowsScreen(true)},
		rule{
			name: "outside the audience", before: restrictAudience,
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d == receives },
		},
		rule{
			name: "removed from the audience", moderator: true, after: func(s *fixture) { promote(s); restrictAudience(s) },
			may: func(d *action, _ bridge.Permissions) (bool, bool) { return false, d == receives },
		},
	)
	return append(all, exclusions()...)
}

// exclusions returns the rules that keep the actor out of the room and so forbid every action.
func exclusions() []rule {
	none := always(false)
	return []rule{
		{name: "waiting", may: none, blocksJoin: true, before: waitingRoom},
		{name: "waiting where there is no password", may: none, blocksJoin: true, before: waitingRoom, room: func(s *bridge.Spec) { s.Secrets = nil }},
		{name: "moved to the waiting room", may: none, after: moveToWaitingRoom(true)},
		{name: "moved to the waiting room, and rejoins", may: none, after: moveToWaitingRoom(false), again: true},
		{name: "kicked", mayRejoin: true, may: none, after: kickOthers(false)},
		{name: "banned, and rejoins", may: none, after: kickOthers(true), again: true},
		{name: "banned, and rejoins as a guest", may: none, after: kickOthers(true), again: true, asGuest: true},
		{name: "locked out", may: none, blocksJoin: true, before: func(s *fixture) { s.must(bridge.Lock{On: true}) }},
		{name: "room is full", full: true, may: none, blocksJoin: true, before: func(s *fixture) { s.must(bridge.SetMax{Max: 1}) }},
		{name: "without the PIN", needsCredential: true, may: none, blocksJoin: true, room: pin},
		{name: "not invited", needsCredential: true, may: none, blocksJoin: true, room: func(s *bridge.Spec) { s.Invited = true }},
		{name: "without an account", needsCredential: true, may: none, blocksJoin: true, guest: true, room: func(s *bridge.Spec) { s.Users = true }},
		{name: "with a wrong PIN", needsCredential: true, may: none, blocksJoin: true, room: pin, secret: "guessed"},
	}
}

// forEachOther makes the host send a command for every participant except Winnie and the peer.
func (s *fixture) forEachOther(do func(bridge.ParticipantID) bridge.Command) {
	for _, p := range s.others() {
		s.must(do(p.ID))
	}
}

func (s *fixture) setRole(role bridge.Role) {
	s.forEachOther(func(id bridge.ParticipantID) bridge.Command { return bridge.SetRole{Target: id, Role: role} })
}

func promote(s *fixture) { s.setRole(bridge.Moderator) }

// forceMute force-mutes the actor's camera and screen.
func forceMute(s *fixture) {
	for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
		for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
			s.forEachOther(func(id bridge.ParticipantID) bridge.Command {
				return bridge.Mute{Targets: []bridge.ParticipantID{id}, Source: src, Track: t, Force: true}
			})
		}
	}
}

// restrictAudience allows only the host to receive Winnie's camera.
func restrictAudience(s *fixture) {
	only := []bridge.ParticipantID{s.host.id()}
	err := s.winnie.do(bridge.Publish{Publication: bridge.Publication{
		ID: s.camera, Audio: bridge.Live, Video: bridge.Live, Audience: &bridge.Audience{Audio: only, Video: only},
	}})
	if err != nil {
		s.node.t.Error(err)
	}
	s.restricted = true
	waitIdle()
}

func moveToWaitingRoom(on bool) func(*fixture) {
	return func(s *fixture) {
		if on {
			s.must(bridge.SetWaitingRoom{On: true})
		}
		s.forEachOther(func(id bridge.ParticipantID) bridge.Command { return bridge.SendToWaiting{Target: id} })
	}
}

func kickOthers(ban bool) func(*fixture) {
	return func(s *fixture) {
		s.forEachOther(func(id bridge.ParticipantID) bridge.Command { return bridge.Kick{Target: id, Ban: ban} })
	}
}

// speakersSecret sets a speaker password, so that clients without it become listeners.
func speakersSecret(s *bridge.Spec) { s.Secrets[bridge.Speaker] = "the speakers' own" }

func waitingRoom(s *fixture) { s.must(bridge.SetWaitingRoom{On: true}) }

// pin requires a password from every participant.
func pin(s *bridge.Spec) { s.Secrets[bridge.Speaker], s.Secrets[bridge.Listener] = "1234", "1234" }

// permission is a named permission bit.
type permission struct {
	name  string
	value bridge.Permissions
}

// permissions returns all permissions with their names. TestRules compares them with the room model.
func permissions() []permission {
	return []permission{
		{"PublishAudio", bridge.PublishAudio},
		{"PublishVideo", bridge.PublishVideo},
		{"PublishScreen", bridge.PublishScreen},
		{"Subscribing", bridge.Subscribing},
		{"Chatting", bridge.Chatting},
		{"ChattingPrivately", bridge.ChattingPrivately},
		{"SendingData", bridge.SendingData},
		{"RaisingHand", bridge.RaisingHand},
		{"MutingOthers", bridge.MutingOthers},
		{"Kicking", bridge.Kicking},
		{"Admitting", bridge.Admitting},
		{"Managing", bridge.Managing},
	}
}

// ofSpec maps each field of bridge.Spec to the rule that covers it, or to "" if it forbids nothing.
var ofSpec = map[string]string{
	"ID": "", "Title": "", "About": "", "LongAbout": "", "Attrs": "", "Home": "", "Keep": "", "Inherits": "", "Revision": "", "KeepChat": "",
	"Parent": "", "Creator": "", "MaxBitrate": "", "NeverJoined": "", "EmptyTimeout": "", "Ends": "", "Limit": "",
	"AutoRecord": "", "Consent": "", // TestConsent covers the rule, which restricts recorders
	"Realm": "", "DefinedSecrets": "", // they restrict grants and SetSecrets; bridge/admission_realm_test.go covers both
	"OpenAddress": "",                         // the room decides for all dialects; see TestOpenAddress in bridge
	"Owner":       "",                         // see TestOwnerKeepsHerRights
	"Stored":      "", "HidesEarlierChat": "", // the session filters the chat for all dialects
	"Default": "a speaker", "Secrets": "without the PIN", "Max": "room is full", "WaitingRoom": "waiting",
	"NoHands": "while hands are off", "NoChat": "while chat is off", "Unlisted": "unlisted", "Invited": "not invited", "Users": "without an account",
}
