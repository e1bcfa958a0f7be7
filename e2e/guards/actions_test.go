package guards

import (
	"bytes"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// action is something that a participant does to other participants, or learns about them.
type action struct {
	name    string
	command bridge.Command      // the room command; nil if the action only reads
	needs   bridge.Permissions  // required permissions; 0 means that being in the room is enough
	chat    bool                // forbidden while chat is disabled
	hands   bool                // forbidden while raising hands is disabled
	voice   bool                // forbidden for force-muted participants
	outside bool                // also allowed outside the room, unless the room is unlisted
	setup   func(*fixture)      // creates the preconditions
	done    func(*fixture) bool // reports whether Winnie was notified, or the actor got the information
}

// All actions. TestActions compares them with the room's commands.
var (
	// Reading.
	meets = &action{name: "gets the participant list", done: func(s *fixture) bool { return s.actor.learned(renamed) }}
	reads = &action{name: "reads the chat history", done: func(s *fixture) bool { return s.actor.learned(historyText) }}
	hears = &action{name: "receives room events", done: func(s *fixture) bool {
		s.must(bridge.SetMax{})
		x := s.joinAndEnter(bridge.JoinRequest{Name: liveText, Secret: s.spec.Secrets[bridge.Moderator]})
		defer func() { _ = x.s.Leave(s.node.t.Context(), bridge.ByWish) }()
		x.publish(bridge.Camera) // some dialects only announce publishers
		waitIdle()
		return s.actor.learned(liveText)
	}}

	finds = &action{name: "finds the room in a list", outside: true, done: func(s *fixture) bool {
		return s.actor.learned(`"` + string(s.room) + `"`)
	}}

	// The actor's own state.
	enters  = &action{name: "enters", command: bridge.Enter{}, done: func(s *fixture) bool { return len(s.others()) > 0 }}
	renames = &action{name: "renames itself", command: bridge.Rename{}, done: func(s *fixture) bool {
		return gotEvent(s.winnie, func(e bridge.Changed) bool { return strings.Contains(e.P.Name, actorText) })
	}}
	describesItself = &action{name: "sets its attributes", command: bridge.SetAttrs{}, done: func(s *fixture) bool {
		return gotEvent(s.winnie, func(e bridge.Changed) bool {
			for _, v := range e.P.Attrs {
				if strings.Contains(v, actorText) {
					return true
				}
			}
			return false
		})
	}}
	raisesHand = &action{
		name: "raises a hand", command: bridge.RaiseHand{}, needs: bridge.RaisingHand, hands: true,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Changed) bool { return !e.P.Hand.IsZero() && e.P.ID != s.winnie.id() })
		},
	}

	// Streams.
	speaks = &action{
		name: "publishes audio", command: bridge.Publish{}, needs: bridge.PublishAudio, voice: true,
		done: func(s *fixture) bool { return s.live(bridge.Camera, bridge.Audio) },
	}
	films = &action{
		name: "publishes video", command: bridge.Publish{}, needs: bridge.PublishVideo, voice: true,
		done: func(s *fixture) bool { return s.live(bridge.Camera, bridge.Video) },
	}
	shares = &action{
		name: "shares a screen", command: bridge.Publish{}, needs: bridge.PublishScreen, voice: true,
		done: func(s *fixture) bool { return s.live(bridge.Screen, bridge.Video) },
	}
	unmutes = &action{
		name: "unmutes itself", command: bridge.SetTrack{}, needs: bridge.PublishAudio, voice: true,
		done: func(s *fixture) bool { return s.live(bridge.Camera, bridge.Audio) },
	}
	receives = &action{
		name: "receives a camera", command: bridge.Subscribe{}, needs: bridge.Subscribing,
		done: func(s *fixture) bool {
			return slices.ContainsFunc(s.node.media.Sending(s.camera), func(p *bridgetest.Peer) bool {
				wish, _ := p.Wish(s.camera)
				replaced := len(wish.Mix) > 0 && !slices.Contains(wish.Mix, s.camera) // by the audio of her screen
				return !s.restricted || !wish.Silent && !replaced || !wish.NoMore
			})
		},
	}
	endsStream = &action{
		name: "ends another's stream", command: bridge.Unpublish{}, needs: bridge.MutingOthers,
		done: func(s *fixture) bool { return gotEvent[bridge.Unpublished](s.winnie, nil) },
	}

	// Other participants.
	mutes = &action{
		name: "mutes another", command: bridge.Mute{}, needs: bridge.MutingOthers,
		done: func(s *fixture) bool {
			return gotEvent[bridge.MuteAsked](s.winnie, nil) || gotEvent(s.winnie, func(e bridge.PublicationChanged) bool {
				return e.Pub.Owner == s.winnie.id() && (e.Pub.Audio == bridge.ForceMuted || e.Pub.Audio == bridge.Muted)
			})
		},
	}
	setsRole = &action{
		name: "gives a role", command: bridge.SetRole{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.roleChanged() },
	}
	permits = &action{
		name: "grants or revokes a permission", command: bridge.Permit{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.roleChanged() },
	}
	lowersHands = &action{
		name: "lowers hands", command: bridge.LowerHands{}, needs: bridge.MutingOthers,
		setup: func(s *fixture) { _ = s.winnie.do(bridge.RaiseHand{Up: true}) }, // hands may be switched off
		done:  func(s *fixture) bool { return gotEvent[bridge.HandsLowered](s.winnie, nil) },
	}
	kicks = &action{
		name: "kicks a participant", command: bridge.Kick{}, needs: bridge.Kicking,
		done: func(s *fixture) bool { return gotEvent[bridge.Kicked](s.winnie, nil) },
	}
	debriefs = &action{
		name: "starts a debriefing", command: bridge.Debrief{}, needs: bridge.Kicking | bridge.Managing,
		done: func(s *fixture) bool { return gotEvent[bridge.Kicked](s.winnie, nil) },
	}
	admits = &action{
		name: "admits a participant", command: bridge.Admit{}, needs: bridge.Admitting,
		setup: func(s *fixture) {
			s.must(bridge.Lock{})
			s.must(bridge.SetMax{})
			s.must(bridge.SetWaitingRoom{On: true})
			s.knut = s.join(bridge.JoinRequest{Name: "Knut", User: "test:knut", Grant: bridge.Grant{Kind: bridge.GrantInvitation}, Secret: s.spec.Secrets[bridge.Speaker]})
			waitIdle()
		},
		done: func(s *fixture) bool { return gotEvent[bridge.Admitted](s.knut, nil) },
	}
	sendsToWait = &action{
		name: "moves a participant to the waiting room", command: bridge.SendToWaiting{}, needs: bridge.Admitting,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Knocked) bool { return e.P.ID == s.winnie.id() })
		},
	}
	renamesOther = &action{
		name: "renames another", needs: bridge.Managing, command: bridge.Amend{},
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Changed) bool { return strings.Contains(e.P.Name, actorText) })
		},
	}
	takesOver = &action{name: "takes over another's session", done: func(s *fixture) bool {
		piet, there := s.findByName("Piet")
		return !s.pietsID.IsZero() && (!there || piet.ID != s.pietsID || s.peer.closedByServer())
	}}
	invites = &action{
		name: "invites a participant to another room", command: bridge.MoveTo{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return gotEvent[bridge.Invited](s.winnie, nil) },
	}

	// Chat and data.
	says = &action{
		name: "sends a public chat message", command: bridge.Say{}, needs: bridge.Chatting, chat: true,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Said) bool { return e.To.IsZero() && strings.Contains(e.Text+messageAttrs(e), actorText) })
		},
	}
	whispers = &action{
		name: "sends a private chat message", command: bridge.Say{}, needs: bridge.ChattingPrivately, chat: true,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Said) bool { return !e.To.IsZero() && strings.Contains(e.Text+messageAttrs(e), actorText) })
		},
	}
	types = &action{
		name: "sends a typing indicator", command: bridge.Typing{}, needs: bridge.Chatting, chat: true,
		done: func(s *fixture) bool { return gotEvent[bridge.TypingNow](s.winnie, nil) },
	}
	hasSeen = &action{
		name: "sends a read receipt", command: bridge.Seen{},
		done: func(s *fixture) bool { return gotEvent[bridge.SeenBy](s.winnie, nil) },
	}
	clearsChat = &action{
		name: "clears the chat", command: bridge.ClearChat{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return gotEvent[bridge.ChatCleared](s.winnie, nil) },
	}
	sends = &action{
		name: "sends a dialect-specific message", command: bridge.Send{}, needs: bridge.SendingData,
		done: func(s *fixture) bool {
			return s.peer != nil && s.peer.learned(actorText) ||
				gotEvent(s.winnie, func(e bridge.Data) bool { return bytes.Contains(e.Data, []byte(actorText)) })
		},
	}

	// The room.
	locks       = settingAction("locks the room", bridge.Lock{}, func(a, b bridge.Info) bool { return a.Locked != b.Locked })
	setsSecrets = settingAction("sets a password", bridge.SetSecrets{}, func(a, b bridge.Info) bool { return len(a.Secured) != len(b.Secured) })
	describes   = settingAction("describes the room", bridge.Describe{}, func(a, b bridge.Info) bool { return a.About != b.About || a.Title != b.Title })
	setsWaiting = settingAction("switches the waiting room", bridge.SetWaitingRoom{}, func(a, b bridge.Info) bool { return a.WaitingRoom != b.WaitingRoom })
	allowsHands = settingAction("switches raising hands", bridge.AllowHands{}, func(a, b bridge.Info) bool { return a.NoHands != b.NoHands })
	allowsChat  = settingAction("switches chat", bridge.AllowChat{}, func(a, b bridge.Info) bool { return a.NoChat != b.NoChat })
	setsMax     = settingAction("sets the maximum", bridge.SetMax{}, func(a, b bridge.Info) bool { return a.Max != b.Max })
	setsEnd     = settingAction("sets the end", bridge.SetEnd{}, func(a, b bridge.Info) bool { return !a.Ends.Equal(b.Ends) })
	records     = &action{
		name: "records", command: bridge.Record{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return gotEvent[bridge.Recording](s.winnie, nil) },
	}
	endsRoom = &action{
		name: "ends the room", command: bridge.CloseRoom{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return gotEvent[bridge.Ended](s.winnie, nil) },
	}
)

// roleChanged reports whether Winnie's role or permissions have changed.
func (s *fixture) roleChanged() bool {
	return gotEvent(s.winnie, func(e bridge.Changed) bool { return e.P.ID == s.winnie.id() && e.Changes&bridge.RoleChanged != 0 })
}

// settingAction returns an action that changes a room setting.
func settingAction(name string, by bridge.Command, different func(a, b bridge.Info) bool) *action {
	return &action{
		name: name, command: by, needs: bridge.Managing,
		done: func(s *fixture) bool { return different(s.before, s.snapshot().Room) },
	}
}

// messageAttrs returns the attribute values that a dialect attached to a chat message.
func messageAttrs(e bridge.Said) string {
	var b strings.Builder
	for _, v := range e.Attrs {
		b.WriteString(v)
	}
	return b.String()
}

func actions() []*action {
	return []*action{
		meets, reads, hears, finds, enters, renames, describesItself, raisesHand, speaks, films, shares, unmutes, receives,
		endsStream, mutes, setsRole, permits, lowersHands, kicks, admits, sendsToWait, renamesOther, takesOver, invites, says, whispers, types,
		hasSeen, clearsChat, sends, locks, setsSecrets, describes, setsWaiting, allowsHands, allowsChat, setsMax,
		setsEnd, records, stopsRecording, consents, endsRoom, opensGroups, closesGroups, messagesGroups, entersGroup,
		startsPoll, votes, stopsPoll, startsTimer, stopsTimer, getsReady,
		disablesMicrophones, enablesMicrophones, debriefs, limitsScreens, freesScreens, stopsCamera,
	}
}

// byServer lists the commands that no client request triggers, with the reason.
var byServer = map[string]string{
	"PutDoc":            "dialects store their own state in documents",
	"ReportTalking":     "the session sends it when the engine detects speech",
	"ReportTraffic":     "the session of a companion sends it",
	"ReportCongestion":  "the server sends it for a slow data channel",
	"ReportCodec":       "the session sends it for the codec that the engine receives",
	"ReportUnplayable":  "the session sends it for a track that its client cannot play",
	"ReportQuality":     "the server sends it for a participant's connection quality",
	"Unsubscribe":       "it only ends the sender's own subscription",
	"Want":              "it only affects the sender's own subscription",
	"Configure":         "only a configuration reload sends it",
	"LiftBans":          "only the admin API and the lobby send it; see TestModeratorsOnly",
	"LiftBan":           "as LiftBans",
	"ChangeSecrets":     "only the admin API sends it; see TestChangeSecrets in package bridge",
	"MessageWaiting":    "only the lobby sends it; see TestMessageWaiting in package bridge",
	"ShareChat":         "only the lobby sends it",
	"OpenAddress":       "only the lobby sends it; see its row waits, and TestHostGuards in e2e/hosts",
	"RecheckAccess":     "only a change of co-hosts sends it; see TestRecheckAccess in bridge",
	"SendCaption":       "only agents send it; see TestCaptionReaders in package bridge",
	"RequestCaptions":   "it needs a caption agent; see TestStopAgents in package bridge",
	"StopAgents":        "as RequestCaptions",
	"Transfer":          "only the admin API and RoomService send it",
	"AssignGroup":       "only the admin API and the lobby send it; see TestModeratorsOnly",
	"ConfirmChat":       "the session sends it when the client has responded to a ping",
	"HoldChat":          "the session sends it before it changes its breakout room",
	"ReportClearing":    "the session sends it after ClearChat in a breakout group",
	"ReportDevices":     "the session sends it for the devices that a moderator has turned off",
	"ReportCaptions":    "the session sends it for the chat command /captions",
	"ReportGroup":       "the session sends it when it has moved",
	"ReportMoveFailure": "the session sends it when it cannot move",
	"SyncGroup":         "the session sends it to its breakout group",
	"EndAdmission":      "it only gives up the sender's admission",
	"Touch":             "it keeps an empty room open for hidden participants",

	"ConfirmStreamNotice": "a dialect sends it for a notice that it has shown; see TestStreamConsent",
	"StopStreams":         "it needs a stream; see TestModeratorStopsRecordingOrStream in package bridge",
}
