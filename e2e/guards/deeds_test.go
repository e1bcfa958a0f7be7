package guards

import (
	"bytes"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// deed is what somebody does to others, or learns of them.
type deed struct {
	name    string
	by      bridge.Command     // what the room is asked for; nil: nothing, it is a look
	needs   bridge.Permissions // of a person who does it; 0: to be in the room
	chat    bool               // not where chat is switched off
	hands   bool               // not where raising hands is switched off
	voice   bool               // not by those whom a moderator has silenced
	outside bool               // also by those who are not in the room, unless that is unlisted
	stage   func(*scene)       // what there has to be for it
	done    func(*scene) bool  // whether Winnie was told, or the person has learned it
}

// deeds are all that there are. TestDeeds compares them with the commands of the room.
var (
	// Looks.
	meets = &deed{name: "learns who is there", done: func(s *scene) bool { return s.actor.learned(renamed) }}
	reads = &deed{name: "reads what was said before", done: func(s *scene) bool { return s.actor.learned(past) }}
	hears = &deed{name: "is told what happens", done: func(s *scene) bool {
		s.must(bridge.SetMax{})
		x := s.arrive(bridge.JoinRequest{Name: now, Secret: s.spec.Secrets[bridge.Moderator]})
		defer func() { _ = x.s.Leave(s.node.t.Context(), bridge.ByWish) }()
		x.publish(bridge.Camera) // some are only told of those who send
		calm()
		return s.actor.learned(now)
	}}

	finds = &deed{name: "finds the room in a list", outside: true, done: func(s *scene) bool {
		return s.actor.learned(`"` + string(s.room) + `"`)
	}}

	// Oneself.
	enters  = &deed{name: "enters", by: bridge.Enter{}, done: func(s *scene) bool { return len(s.others()) > 0 }}
	renames = &deed{name: "takes another name", by: bridge.Rename{}, done: func(s *scene) bool {
		return told(s.winnie, func(e bridge.Changed) bool { return strings.Contains(e.P.Name, psst) })
	}}
	describesItself = &deed{name: "tells of itself", by: bridge.SetAttrs{}, done: func(s *scene) bool {
		return told(s.winnie, func(e bridge.Changed) bool {
			for _, v := range e.P.Attrs {
				if strings.Contains(v, psst) {
					return true
				}
			}
			return false
		})
	}}
	raisesHand = &deed{
		name: "raises a hand", by: bridge.RaiseHand{}, needs: bridge.RaisingHand, hands: true,
		done: func(s *scene) bool {
			return told(s.winnie, func(e bridge.Changed) bool { return !e.P.Hand.IsZero() && e.P.ID != s.winnie.id() })
		},
	}

	// Streams.
	speaks = &deed{
		name: "is heard", by: bridge.Publish{}, needs: bridge.PublishAudio, voice: true,
		done: func(s *scene) bool { return s.live(bridge.Camera, bridge.Audio) },
	}
	films = &deed{
		name: "is seen", by: bridge.Publish{}, needs: bridge.PublishVideo, voice: true,
		done: func(s *scene) bool { return s.live(bridge.Camera, bridge.Video) },
	}
	shares = &deed{
		name: "shares a screen", by: bridge.Publish{}, needs: bridge.PublishScreen, voice: true,
		done: func(s *scene) bool { return s.live(bridge.Screen, bridge.Video) },
	}
	unmutes = &deed{
		name: "unmutes itself", by: bridge.SetTrack{}, needs: bridge.PublishAudio, voice: true,
		done: func(s *scene) bool { return s.live(bridge.Camera, bridge.Audio) },
	}
	receives = &deed{
		name: "receives a camera", by: bridge.Subscribe{}, needs: bridge.Subscribing,
		done: func(s *scene) bool {
			return slices.ContainsFunc(s.node.media.Sending(s.camera), func(p *bridgetest.Peer) bool {
				wish, _ := p.Wish(s.camera)
				return !s.restricted || !wish.Silent || !wish.NoMore
			})
		},
	}
	endsStream = &deed{
		name: "ends another's stream", by: bridge.Unpublish{}, needs: bridge.MutingOthers,
		done: func(s *scene) bool { return told[bridge.Unpublished](s.winnie, nil) },
	}

	// Others.
	mutes = &deed{
		name: "mutes another", by: bridge.Mute{}, needs: bridge.MutingOthers,
		done: func(s *scene) bool {
			return told[bridge.MuteAsked](s.winnie, nil) || told(s.winnie, func(e bridge.PublicationChanged) bool {
				return e.Pub.Owner == s.winnie.id() && (e.Pub.Audio == bridge.ForceMuted || e.Pub.Audio == bridge.Muted)
			})
		},
	}
	setsRole = &deed{
		name: "gives a role", by: bridge.SetRole{}, needs: bridge.Managing,
		done: func(s *scene) bool { return s.regraded() },
	}
	permits = &deed{
		name: "gives or takes a permission", by: bridge.Permit{}, needs: bridge.Managing,
		done: func(s *scene) bool { return s.regraded() },
	}
	lowersHands = &deed{
		name: "lowers hands", by: bridge.LowerHands{}, needs: bridge.MutingOthers,
		stage: func(s *scene) { _ = s.winnie.do(bridge.RaiseHand{Up: true}) }, // hands may be switched off
		done:  func(s *scene) bool { return told[bridge.HandsLowered](s.winnie, nil) },
	}
	kicks = &deed{
		name: "throws somebody out", by: bridge.Kick{}, needs: bridge.Kicking,
		done: func(s *scene) bool { return told[bridge.Kicked](s.winnie, nil) },
	}
	admits = &deed{
		name: "lets somebody in", by: bridge.Admit{}, needs: bridge.Admitting,
		stage: func(s *scene) {
			s.must(bridge.Lock{})
			s.must(bridge.SetMax{})
			s.must(bridge.SetWaitingRoom{On: true})
			s.knut = s.join(bridge.JoinRequest{Name: "Knut", User: "test:knut", Invited: true, Secret: s.spec.Secrets[bridge.Speaker]})
			calm()
		},
		done: func(s *scene) bool { return told[bridge.Admitted](s.knut, nil) },
	}
	sendsToWait = &deed{
		name: "puts somebody into the waiting room", by: bridge.SendToWaiting{}, needs: bridge.Admitting,
		done: func(s *scene) bool {
			return told(s.winnie, func(e bridge.Knocked) bool { return e.P.ID == s.winnie.id() })
		},
	}
	renamesOther = &deed{
		name: "gives another a name", needs: bridge.Managing, by: bridge.Rename{},
		done: func(s *scene) bool {
			return told(s.winnie, func(e bridge.Changed) bool { return strings.Contains(e.P.Name, psst) })
		},
	}
	takesOver = &deed{name: "takes the seat of another", done: func(s *scene) bool {
		piet, there := s.called("Piet")
		return !s.pietsID.IsZero() && (!there || piet.ID != s.pietsID || s.peer.over())
	}}
	invites = &deed{
		name: "asks somebody to another room", by: bridge.MoveTo{}, needs: bridge.Managing,
		done: func(s *scene) bool { return told[bridge.Invited](s.winnie, nil) },
	}

	// Talk.
	says = &deed{
		name: "says something to all", by: bridge.Say{}, needs: bridge.Chatting, chat: true,
		done: func(s *scene) bool {
			return told(s.winnie, func(e bridge.Said) bool { return e.To.IsZero() && strings.Contains(e.Text+said(e), psst) })
		},
	}
	whispers = &deed{
		name: "says something to one", by: bridge.Say{}, needs: bridge.ChattingPrivately, chat: true,
		done: func(s *scene) bool {
			return told(s.winnie, func(e bridge.Said) bool { return !e.To.IsZero() && strings.Contains(e.Text+said(e), psst) })
		},
	}
	types = &deed{
		name: "is seen to type", by: bridge.Typing{}, needs: bridge.Chatting, chat: true,
		done: func(s *scene) bool { return told[bridge.TypingNow](s.winnie, nil) },
	}
	hasSeen = &deed{
		name: "tells what it has read", by: bridge.Seen{},
		done: func(s *scene) bool { return told[bridge.SeenBy](s.winnie, nil) },
	}
	clearsChat = &deed{
		name: "clears the chat", by: bridge.ClearChat{}, needs: bridge.Managing,
		done: func(s *scene) bool { return told[bridge.ChatCleared](s.winnie, nil) },
	}
	sends = &deed{
		name: "sends a message of its dialect", by: bridge.Send{}, needs: bridge.SendingData,
		done: func(s *scene) bool {
			return s.peer != nil && s.peer.learned(psst) ||
				told(s.winnie, func(e bridge.Data) bool { return bytes.Contains(e.Data, []byte(psst)) })
		},
	}
	puts = &deed{
		name: "shares a document", by: bridge.PutDoc{}, needs: bridge.SendingData,
		done: func(s *scene) bool {
			return told[bridge.DocChanged](s.winnie, nil)
		},
	}

	// The room.
	locks        = manages("locks the room", bridge.Lock{}, func(a, b bridge.Info) bool { return a.Locked != b.Locked })
	setsSecrets  = manages("sets a password", bridge.SetSecrets{}, func(a, b bridge.Info) bool { return len(a.Secured) != len(b.Secured) })
	describes    = manages("describes the room", bridge.Describe{}, func(a, b bridge.Info) bool { return a.About != b.About || a.Title != b.Title })
	setsWaiting  = manages("switches the waiting room", bridge.SetWaitingRoom{}, func(a, b bridge.Info) bool { return a.WaitingRoom != b.WaitingRoom })
	allowsHands  = manages("switches raising hands", bridge.AllowHands{}, func(a, b bridge.Info) bool { return a.Hands != b.Hands })
	allowsChat   = manages("switches chat", bridge.AllowChat{}, func(a, b bridge.Info) bool { return a.Chat != b.Chat })
	setsMax      = manages("sets the maximum", bridge.SetMax{}, func(a, b bridge.Info) bool { return a.Max != b.Max })
	setsEnd      = manages("sets the end", bridge.SetEnd{}, func(a, b bridge.Info) bool { return !a.Ends.Equal(b.Ends) })
	tellsRecords = &deed{
		name: "records", by: bridge.Record{}, needs: bridge.Managing,
		done: func(s *scene) bool { return told[bridge.Recording](s.winnie, nil) },
	}
	endsRoom = &deed{
		name: "ends the room", by: bridge.CloseRoom{}, needs: bridge.Managing,
		done: func(s *scene) bool { return told[bridge.Ended](s.winnie, nil) },
	}
)

// regraded reports whether Winnie has got another role, or other permissions.
func (s *scene) regraded() bool {
	return told(s.winnie, func(e bridge.Changed) bool { return e.P.ID == s.winnie.id() && e.Changes&bridge.RoleChanged != 0 })
}

// manages is a deed that changes a setting of the room.
func manages(name string, by bridge.Command, different func(a, b bridge.Info) bool) *deed {
	return &deed{
		name: name, by: by, needs: bridge.Managing,
		done: func(s *scene) bool { return different(s.before, s.look().Room) },
	}
}

// said is what a dialect has put beside the text of a message.
func said(e bridge.Said) string {
	var b strings.Builder
	for _, v := range e.Attrs {
		b.WriteString(v)
	}
	return b.String()
}

func deeds() []*deed {
	return []*deed{
		meets, reads, hears, finds, enters, renames, describesItself, raisesHand, speaks, films, shares, unmutes, receives,
		endsStream, mutes, setsRole, permits, lowersHands, kicks, admits, sendsToWait, renamesOther, takesOver, invites, says, whispers, types,
		hasSeen, clearsChat, sends, puts, locks, setsSecrets, describes, setsWaiting, allowsHands, allowsChat, setsMax,
		setsEnd, tellsRecords, endsRoom,
	}
}

// byServer are commands that no client has a way to: the server gives them by itself.
var byServer = map[string]string{
	"ReportTalking":    "the session says so, as the engine hears it",
	"ReportCongestion": "the server sends it for a slow data channel",
	"Amend":            "only RoomService sends it, for the holder of an API key",
	"ReportQuality":    "nobody sends it",
	"Unsubscribe":      "it ends what one receives",
	"Want":             "it is about a stream that one receives",
	"LiftBans":         "only the admin API sends it",
	"Touch":            "it keeps an empty room, for hidden participants",
}
