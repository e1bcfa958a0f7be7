//go:build !race || long

package guards

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/dialects/admin"
	realnode "dragoman/e2e/node"
)

func TestFederationWithDragoman(t *testing.T) { testFederation(t, startSite(t)) }

// testFederation runs each case in both directions. The room at home has the rule, and the participants that it
// concerns are on the other server.
func testFederation(t *testing.T, far site) {
	near := startSite(t, far)
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		home, other := sites[0], sites[1]
		cases := map[string]func(meeting, site, site){"full": testFull, "application": testApplication, "tracks": testTracks, "rejoin": testRejoin}
		if home.admin != "" { // a LiveKit server lacks these rules
			cases["locked"], cases["banned"], cases["waiting"], cases["revoked"] = testLocked, testBanned, testWaiting, testRevoked
			cases["breakout"] = testBreakout
		}
		cases["captions"] = func(m meeting, home, other site) { testCaptions(m, home, other, false) }
		cases["hidden captions"] = func(m meeting, home, other site) { testCaptions(m, home, other, true) }
		cases["recorded"] = func(m meeting, home, other site) { testRecorded(m, home, other, home == near) }
		for name, run := range cases {
			t.Run(direction+"/"+name, func(t *testing.T) {
				t.Parallel()
				m := newMeeting(t)
				m.showsNames = other.node == nil
				run(m, home, other)
			})
		}
	}
}

// open starts a meeting in which Piet, on the other server, hears Winnie.
func (m meeting) open(home, other site) (winnie, piet *guest.Client) {
	winnie, piet = m.join(home, "Winnie", asAdmin), m.join(other, "Piet")
	m.must(winnie.Publish(guest.Microphone))
	m.hears(piet, "Winnie")
	m.identity(winnie, "Piet")
	return winnie, piet
}

// expectExcluded checks that Eve is notified, is not listed, and gets none of the audio, chat and data that Piet gets.
func (m meeting) expectExcluded(winnie, piet, eve *guest.Client) {
	m.Helper()
	m.reads(eve, refusedNotice)
	m.until("Winnie to be hidden from Eve", func() bool { return m.showsNames || len(eve.Named("Winnie")) == 0 })
	m.must(eve.WaitQuiet(m.ctx, m.identity(piet, "Winnie"), guest.Microphone, time.Second))
	m.hears(piet, "Winnie")
	eve.Say(actorText)
	m.reads(piet, actorText)
	winnie.Say(liveText)
	data := guest.Told{What: guest.Sent, Text: "topic/" + liveText}
	m.must(livekittest.Send(winnie, &lksdk.UserDataPacket{Topic: "topic", Payload: []byte(liveText)}), piet.WaitTold(m.ctx, data))
	m.reads(piet, liveText)
	piet.Say("later")
	m.reads(eve, "later")
	m.reads(winnie, "later")
	if chat, packets := countChat(eve, liveText), eve.Times(data); chat+packets > 0 {
		m.Errorf("Eve got %d chat messages and %d packets", chat, packets)
	}
	if len(winnie.Named("Eve"))+countChat(winnie, actorText) > 0 {
		m.Error("Winnie lists Eve, or got her message")
	}
}

func testFull(m meeting, home, other site) {
	api := lksdk.NewRoomServiceClient(home.door.URL, home.door.Key, home.door.Secret)
	_, err := api.CreateRoom(m.ctx, &livekit.CreateRoomRequest{Name: m.room, MaxParticipants: 2})
	m.must(err)
	winnie, piet := m.open(home, other)
	m.expectExcluded(winnie, piet, m.join(other, "Eve"))
}

func testLocked(m meeting, home, other site) {
	winnie, piet := m.open(home, other)
	m.request(home, http.MethodPost, "/lock", admin.Lock{On: true}, nil)
	m.expectExcluded(winnie, piet, m.join(other, "Eve"))
	m.reads(m.join(other, "Eve"), refusedNotice) // as after a reload: the room never sees Eve absent
}

func testBanned(m meeting, home, other site) {
	winnie, piet := m.open(home, other)
	eve := m.join(other, "Eve")
	m.hears(eve, "Winnie")
	m.request(home, http.MethodPost, "/kick", admin.Kick{Participant: m.find(home, "Eve"), Ban: true}, nil)
	m.must(eve.WaitTold(m.ctx, guest.Told{What: guest.Gone}))
	m.expectExcluded(winnie, piet, m.join(other, "Eve"))
}

// An admitted participant receives the room, and stays admitted when it joins again.
func testWaiting(m meeting, home, other site) {
	m.must(realnode.Operator(home.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", map[string]any{"id": m.room, "waiting_room": true}, nil))
	winnie, piet, eve := m.join(home, "Winnie", asAdmin), m.join(other, "Piet"), m.join(other, "Eve")
	m.must(winnie.Publish(guest.Microphone), piet.Publish(guest.Microphone))
	m.request(home, http.MethodPost, "/admit", admin.Admit{Participant: m.find(home, "Piet")}, nil)
	m.hears(piet, "Winnie")
	m.hears(winnie, "Piet")
	m.expectExcluded(winnie, piet, eve)
	if !m.showsNames && eve.Times(guest.Told{What: guest.Came, Who: m.identity(piet, "Winnie")}) > 0 {
		m.Error("Eve has seen Winnie's name while waiting")
	}
	if piet.Times(guest.Told{What: guest.Said, Text: liveText}) != 1 {
		m.Error("Piet did not get the message as a public one")
	}
	m.request(home, http.MethodPost, "/admit", admin.Admit{Participant: m.find(home, "Eve")}, nil)
	m.hears(eve, "Winnie")
	m.identity(winnie, "Eve")
	eve.Leave()
	m.until("Eve to leave", func() bool { return len(winnie.Named("Eve")) == 0 })
	m.hears(m.join(other, "Eve"), "Winnie")
}

// A participant whose grant is revoked also leaves the other server.
func testRevoked(m meeting, home, other site) {
	_, piet := m.open(home, other)
	name := "eve-" + m.room // the revocation applies to all rooms
	m.join(home, name)
	m.identity(piet, name)
	var list struct{ Grants []admin.Grant }
	m.request(home, http.MethodGet, "/grants", nil, &list)
	grant := list.Grants[slices.IndexFunc(list.Grants, func(g admin.Grant) bool { return g.Holder == name })]
	m.request(home, http.MethodDelete, "/grants/"+string(grant.ID), nil, nil)
	m.until("Eve to leave", func() bool { return len(piet.Named(name)) == 0 })
}

// A remote participant stays in the main room.
func testBreakout(m meeting, home, other site) {
	m.open(home, other)
	eve := m.join(other, "Eve")
	m.hears(eve, "Winnie")
	var out admin.Breakouts
	group := admin.GroupSpec{Name: "group", Participants: []bridge.ParticipantID{m.find(home, "Eve")}}
	m.request(home, http.MethodPost, "/breakouts", admin.OpenBreakouts{Groups: []admin.GroupSpec{group}}, &out)
	if len(out.Unmoved) != 1 {
		m.Errorf("the unmoved participants are %+v", out.Unmoved)
	}
}

// A recorder is announced on the other server, and follows the answers from there.
func testRecorded(m meeting, home, other site, homeLists bool) {
	winnie, piet := m.open(home, other)
	m.must(piet.Publish(guest.Microphone))
	recorder := m.join(home, "Recorder", asRecorder)
	m.until("the recording flag", winnie.Room.IsRecording)
	if homeLists {
		m.reads(piet, omittedNotice)
		piet.Say(bridge.ChatConsentYes)
	} else {
		m.reads(piet, recordedNotice)
	}
	m.hears(recorder, "Piet")
	piet.Say(bridge.ChatConsentNo)
	m.must(recorder.WaitQuiet(m.ctx, m.identity(recorder, "Piet"), guest.Microphone, time.Second))
	piet.Say("later")
	if m.reads(winnie, "later"); countChat(winnie, bridge.ChatConsentNo) > 0 {
		m.Error("Winnie got Piet's answer")
	}
	recorder.Leave()
	m.until("the end of the recording", func() bool { return !winnie.Room.IsRecording() && !piet.Room.IsRecording() })
	m.hears(winnie, "Piet")
}

// Names of tracks and a raised hand cross unchanged, and a participant may unmute after a mute by the other side's RoomService.
func testTracks(m meeting, home, other site) {
	winnie, piet := m.open(home, other)
	id := m.identity(piet, "Winnie")
	track := piet.Track(id, guest.Microphone)
	if track.Name != guest.Microphone.String() {
		m.Errorf("the track's name is %q", track.Name)
	}
	winnie.Room.LocalParticipant.SetAttributes(map[string]string{"handRaised": "yes"})
	m.until("the hand", func() bool { return piet.Room.GetParticipantByIdentity(id).Attributes()["handRaised"] == "yes" })

	api := lksdk.NewRoomServiceClient(other.door.URL, other.door.Key, other.door.Secret)
	_, err := api.MutePublishedTrack(m.ctx, &livekit.MuteRoomTrackRequest{Room: m.room, Identity: id, TrackSid: track.Sid, Muted: true})
	m.must(err)
	m.until("the mute", winnie.Room.LocalParticipant.GetTrackPublication(guest.Microphone).IsMuted)
	m.must(piet.WaitQuiet(m.ctx, id, guest.Microphone, time.Second), winnie.Mute(guest.Microphone, false))
	m.hears(piet, "Winnie")
}

// A client that replaces an older one of its identity does not inherit the metadata.
func testRejoin(m meeting, home, other site) {
	_, piet := m.open(home, other)
	for _, metadata := range []string{"first", ""} {
		m.join(home, "Eve", func(o *guest.JoinOptions) { o.Metadata = metadata })
		m.until("Eve's metadata", func() bool {
			return slices.ContainsFunc(piet.Room.GetRemoteParticipants(), func(p *lksdk.RemoteParticipant) bool {
				return p.Name() == "Eve" && p.Metadata() == metadata
			})
		})
	}
}

type rawPacket struct{ *livekit.DataPacket }

func (p rawPacket) ToProto() *livekit.DataPacket { return p.DataPacket }

// An agent's kind, metadata, attributes, RPCs, transcriptions and private messages reach their recipients only.
func testApplication(m meeting, home, other site) {
	winnie, piet := m.open(home, other)
	eve := m.join(other, "Eve")
	agent := m.join(home, "Agent", func(o *guest.JoinOptions) { o.Kind, o.Metadata = livekit.ParticipantInfo_AGENT, "first" })
	seen, pietsID := piet.Room.GetParticipantByIdentity(m.identity(piet, "Agent")), m.identity(agent, "Piet")
	if seen.Kind() != lksdk.ParticipantAgent || seen.Metadata() != "first" {
		m.Errorf("the agent has the kind %v and the metadata %q", seen.Kind(), seen.Metadata())
	}
	agent.Room.LocalParticipant.SetAttributes(map[string]string{"lk.agent.state": "listening"})
	agent.Room.LocalParticipant.SetMetadata("second")
	m.until("the agent's state", func() bool { return seen.Metadata() == "second" && seen.Attributes()["lk.agent.state"] == "listening" })

	agent.Say("to both", pietsID, m.identity(agent, "Eve"))
	m.reads(piet, "to both")
	m.reads(eve, "to both")
	piet.Say("to all")
	m.reads(agent, "to all")
	m.must(piet.Room.RegisterRpcMethod("caller", func(call lksdk.RpcInvocationData) (string, error) { return call.CallerIdentity, nil }))
	caller, err := agent.Room.LocalParticipant.PerformRpc(lksdk.PerformRpcParams{DestinationIdentity: pietsID, Method: "caller"})
	if m.must(err); *caller != seen.Identity() {
		m.Errorf("the caller is %q, want %q", *caller, seen.Identity())
	}

	m.must(piet.Publish(guest.Microphone))
	m.hears(agent, "Piet")
	got := make(chan string, 2)
	piet.Room.UnregisterTextStreamHandler(guest.CaptionTopic)
	m.must(piet.Room.RegisterTextStreamHandler("lk.transcription", func(r *lksdk.TextStreamReader, from string) {
		got <- from + " " + r.Info.Attributes["lk.transcribed_track_id"] + " " + r.ReadAll()
	}))
	m.must(livekittest.Send(agent, &lksdk.UserDataPacket{Topic: "for", Payload: []byte("Eve")}, m.identity(agent, "Eve")))
	for _, p := range []*livekit.DataPacket{
		{ParticipantIdentity: pietsID, Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
			StreamId: "1", Topic: "lk.transcription", Attributes: map[string]string{"lk.transcribed_track_id": "TR_remote"},
			ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
		}}},
		{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: "1", Content: []byte("words")}}},
		{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: "1"}}},
	} {
		m.must(livekittest.Send(agent, rawPacket{p}))
	}
	m.until("the transcription", func() bool { return len(got) > 0 })
	if text, want := <-got, "Piet "+piet.Room.LocalParticipant.GetTrackPublication(guest.Microphone).SID()+" words"; text != want {
		m.Errorf("the transcription is %q, want %q", text, want)
	}
	data := guest.Told{What: guest.Sent, Text: "for/Eve"}
	if m.must(eve.WaitTold(m.ctx, data)); piet.Times(data)+winnie.Times(data)+countChat(winnie, "to both") > 0 {
		m.Error("a private message reached another participant")
	}
}

// Each person appears once, however the installations list each other.
func TestFederationTopologies(t *testing.T) {
	for name, connect := range map[string]func(t *testing.T, a site) []site{
		"hub":      func(t *testing.T, a site) []site { return []site{a, startSite(t, a), startSite(t, a)} },
		"triangle": func(t *testing.T, a site) []site { b := startSite(t, a); return []site{a, b, startSite(t, a, b)} },
		"mutual": func(t *testing.T, a site) []site {
			b := startSite(t, a)
			a.node.Reconfigure(t, func(c *config.Config) { c.LiveKit = listing(b) })
			return []site{a, b}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMeeting(t)
			var all []*guest.Client
			for i, at := range connect(t, startSite(t)) {
				all = append(all, m.join(at, string(rune('A'+i))))
				m.must(all[i].Publish(guest.Microphone))
			}
			pairs := func(f func(from, to *guest.Client)) {
				for i, from := range all {
					for _, to := range slices.Concat(all[:i], all[i+1:]) {
						f(from, to)
					}
				}
			}
			pairs(func(from, to *guest.Client) { // a second route may appear briefly
				m.until("a single route", func() bool {
					ids := to.Named(from.Identity())
					return len(ids) == 1 && to.Received(ids[0], guest.Microphone).Loud > 20
				})
			})
			for _, c := range all {
				c.Say("from " + c.Identity())
			}
			pairs(func(from, to *guest.Client) {
				m.reads(to, "from "+from.Identity())
				from.Say("only from "+from.Identity(), m.identity(from, to.Identity()))
				m.reads(to, "only from "+from.Identity())
				if n := countChat(to, "from "+from.Identity()); n != 1 || len(to.People()) != len(all)-1 {
					t.Errorf("%s got the message of %s %d times, and lists %v", to.Identity(), from.Identity(), n, to.People())
				}
			})
		})
	}
}

func TestFederationThroughDragoman(t *testing.T) { testThreeServers(t, startSite(t)) }

// testThreeServers checks the rules for participants that are two servers away.
func testThreeServers(t *testing.T, hub site) {
	t.Run("refused", func(t *testing.T) {
		m, home, other := newMeeting(t), startSite(t, hub), startSite(t, hub)
		winnie, piet := m.open(home, other)
		m.request(home, http.MethodPost, "/lock", admin.Lock{On: true}, nil)
		eve := m.join(other, "Eve")
		m.reads(eve, refusedNotice)
		m.reads(piet, siteRefusedNotice)
		m.must(eve.WaitQuiet(m.ctx, m.identity(piet, "Winnie"), guest.Microphone, time.Second))
		winnie.Say(liveText)
		m.reads(piet, liveText)
		piet.Say("later")
		if m.reads(eve, "later"); countChat(eve, liveText) > 0 {
			m.Error("Eve got Winnie's message")
		}
	})
	t.Run("recorded in transit", func(t *testing.T) {
		m, other, middle := newMeeting(t), startSite(t), startSite(t)
		middle.node.Reconfigure(t, func(c *config.Config) {
			c.LiveKit = listing(hub, other)
			c.LiveKit[0].Transit, c.LiveKit[1].Transit = true, true
		})
		m.join(middle, "Ann")
		_, piet := m.open(hub, other)
		m.must(piet.Publish(guest.Microphone))
		recorder := m.join(hub, "Recorder", asRecorder)
		m.reads(piet, omittedNotice)
		m.must(recorder.WaitQuiet(m.ctx, m.identity(recorder, "Piet"), guest.Microphone, time.Second))
		piet.Say(bridge.ChatConsentYes)
		m.hears(recorder, "Piet")
	})
}

// A ban applies to a guest who reloads, and so returns with another identity and possibly another name.
func TestFederationBanAfterReload(t *testing.T) {
	hub := startSite(t)
	home := startSite(t, hub)
	for name, other := range map[string]site{"client": hub, "puppet": startSite(t, hub)} {
		t.Run(name, func(t *testing.T) {
			m := newMeeting(t)
			m.must(realnode.Operator(other.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", map[string]any{"id": m.room}, nil))
			winnie, watcher := m.open(home, hub)
			m.joinAhoy(other, "Eve")
			m.identity(watcher, "Eve")
			m.request(home, http.MethodPost, "/kick", admin.Kick{Participant: m.find(home, "Eve"), Ban: true}, nil)
			m.until("Eve to leave", func() bool { return len(watcher.Named("Eve")) == 0 })
			for _, name := range []string{"Eve", "Eva"} {
				m.joinAhoy(other, name)
				m.identity(watcher, name)
			}
			m.join(other, "Ben") // with a token, because all guests have Eve's address
			if m.identity(winnie, "Ben"); len(winnie.Named("Eve"))+len(winnie.Named("Eva")) > 0 {
				m.Error("Eve has returned")
			}
		})
	}
}
