package guards

import "dragoman/bridge"

// rule is a column of the table: what the room makes of a person.
type rule struct {
	name string
	// may says what the room model has to say of a deed, and whether the rule has to do
	// with it at all.
	may func(d *deed, more bridge.Permissions) (may, concerns bool)
	// room changes what the room is made from.
	room func(*bridge.Spec)
	// before is done when the room is there, and the person is not.
	before func(*scene)
	// after is done when the person is in, and has prepared what it is about to do.
	after func(*scene)
	// door says that nobody comes in: what is learned counts from the beginning.
	door bool
	// again has the person come once more; asGuest: without its account.
	again, asGuest bool
	// moderator says that the person moderates.
	moderator bool
	// mayCome says that the person may come in again, as somebody new.
	mayCome bool
	// full says that only a place is missing.
	full bool
	// guest has the person come without an account, where there are guests.
	guest bool
	// lists says that it has to do with lists of rooms.
	lists bool
	// bare has the person come to listen only, where clients can say so.
	bare bool
	// proof says that the room asks for one of who may come in.
	proof bool
	// secret is what the person gives.
	secret string
}

func always(may bool) func(*deed, bridge.Permissions) (bool, bool) {
	return func(*deed, bridge.Permissions) (bool, bool) { return may, true }
}

// as is what the role permits.
func as(role bridge.Role) func(*deed, bridge.Permissions) (bool, bool) {
	return func(d *deed, more bridge.Permissions) (bool, bool) {
		return role.Permissions().Has(d.needs | more), true
	}
}

// rules are the columns: the roles, each permission by itself, and everything that keeps
// somebody out or quiet.
func rules() []rule {
	all := []rule{
		{name: "a moderator", moderator: true, may: always(true), after: promote},
		{name: "a speaker", may: as(bridge.Speaker), lists: true},
		{name: "a listener", may: as(bridge.Listener), room: speakersSecret, bare: true},
		{name: "made a listener", may: as(bridge.Listener), after: func(s *scene) { s.grade(bridge.Listener) }},
	}
	for _, p := range permissions() {
		all = append(all, rule{
			name: "a moderator without " + p.name, moderator: true,
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.needs&p.value != 0 },
			after: func(s *scene) {
				promote(s)
				s.each(func(id bridge.ParticipantID) bridge.Command { return bridge.Permit{Target: id, Remove: p.value} })
			},
		})
	}
	all = append(all,
		rule{
			name: "while chat is off", moderator: true, after: func(s *scene) { promote(s); s.must(bridge.AllowChat{}) },
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.chat },
		},
		rule{
			name: "while hands are off", moderator: true, after: func(s *scene) { promote(s); s.must(bridge.AllowHands{}) },
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.hands },
		},
		rule{
			name: "unlisted", lists: true, room: func(s *bridge.Spec) { s.Unlisted = true },
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.outside },
		},
		rule{
			name: "silenced", after: silence,
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.voice },
		},
		rule{
			name: "silenced, and comes again", after: func(s *scene) { silence(s); throwOut(false)(s) }, again: true,
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d.voice },
		},
		rule{
			name: "outside the audience", before: restrictAudience,
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d == receives },
		},
		rule{
			name: "removed from the audience", moderator: true, after: func(s *scene) { promote(s); restrictAudience(s) },
			may: func(d *deed, _ bridge.Permissions) (bool, bool) { return false, d == receives },
		},
	)
	return append(all, exclusions()...)
}

// exclusions keep a person out of the room, whatever it does.
func exclusions() []rule {
	none := always(false)
	return []rule{
		{name: "waiting", may: none, door: true, before: waitingRoom},
		{name: "waiting where there is no password", may: none, door: true, before: waitingRoom, room: func(s *bridge.Spec) { s.Secrets = nil }},
		{name: "put back to wait", may: none, after: putBack(true)},
		{name: "put back, and comes again", may: none, after: putBack(false), again: true},
		{name: "thrown out", mayCome: true, may: none, after: throwOut(false)},
		{name: "banned, and comes again", may: none, after: throwOut(true), again: true},
		{name: "banned, and comes as a guest", may: none, after: throwOut(true), again: true, asGuest: true},
		{name: "locked out", may: none, door: true, before: func(s *scene) { s.must(bridge.Lock{On: true}) }},
		{name: "one too many", full: true, may: none, door: true, before: func(s *scene) { s.must(bridge.SetMax{Max: 1}) }},
		{name: "without the PIN", proof: true, may: none, door: true, room: pin},
		{name: "not invited", proof: true, may: none, door: true, room: func(s *bridge.Spec) { s.Invited = true }},
		{name: "without an account", proof: true, may: none, door: true, guest: true, room: func(s *bridge.Spec) { s.Users = true }},
		{name: "with a wrong PIN", proof: true, may: none, door: true, room: pin, secret: "guessed"},
	}
}

// each has the host do something to everybody but Winnie and the peer.
func (s *scene) each(do func(bridge.ParticipantID) bridge.Command) {
	for _, p := range s.others() {
		s.must(do(p.ID))
	}
}

func (s *scene) grade(role bridge.Role) {
	s.each(func(id bridge.ParticipantID) bridge.Command { return bridge.SetRole{Target: id, Role: role} })
}

func promote(s *scene) { s.grade(bridge.Moderator) }

// silence mutes the camera and the screen of a person.
func silence(s *scene) {
	for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
		for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
			s.each(func(id bridge.ParticipantID) bridge.Command {
				return bridge.Mute{Targets: []bridge.ParticipantID{id}, Source: src, Track: t, Force: true}
			})
		}
	}
}

// restrictAudience allows only the host to receive Winnie's camera.
func restrictAudience(s *scene) {
	only := []bridge.ParticipantID{s.host.id()}
	err := s.winnie.do(bridge.Publish{Publication: bridge.Publication{
		ID: s.camera, Audio: bridge.Live, Video: bridge.Live, Audience: &bridge.Audience{Audio: only, Video: only},
	}})
	if err != nil {
		s.node.t.Error(err)
	}
	s.restricted = true
	calm()
}

func putBack(on bool) func(*scene) {
	return func(s *scene) {
		if on {
			s.must(bridge.SetWaitingRoom{On: true})
		}
		s.each(func(id bridge.ParticipantID) bridge.Command { return bridge.SendToWaiting{Target: id} })
	}
}

func throwOut(ban bool) func(*scene) {
	return func(s *scene) {
		s.each(func(id bridge.ParticipantID) bridge.Command { return bridge.Kick{Target: id, Ban: ban} })
	}
}

// speakersSecret makes those listeners who give no password.
func speakersSecret(s *bridge.Spec) { s.Secrets[bridge.Speaker] = "the speakers' own" }

func waitingRoom(s *scene) { s.must(bridge.SetWaitingRoom{On: true}) }

// pin lets nobody in without a password.
func pin(s *bridge.Spec) { s.Secrets[bridge.Speaker], s.Secrets[bridge.Listener] = "1234", "1234" }

// permission is one with its name.
type permission struct {
	name  string
	value bridge.Permissions
}

// permissions are all that there are, by name. TestPermissions compares them with the
// room model.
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

// ofSpec says which rule holds each field of what a room is made from.
var ofSpec = map[string]string{
	"ID": "", "Title": "", "About": "", "Attrs": "", "Home": "", "Keep": "", "KeepChat": "",
	"Maker": "", "MaxBitrate": "", "NeverJoined": "", "EmptyTimeout": "", "Ends": "", "Limit": "",
	"Default": "a speaker", "Secrets": "without the PIN", "Max": "one too many", "WaitingRoom": "waiting",
	"NoHands": "while hands are off", "NoChat": "while chat is off", "Unlisted": "unlisted", "Invited": "not invited", "Users": "without an account",
}
