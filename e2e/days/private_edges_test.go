//go:build long && !race

package days

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
	"dragoman/e2e/driver"
)

// startCallBeside lets Anna call Ben, and adds Vera with the meeting view on a site.
func (d *callDay) startCallBeside(visited *site) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Minute)
	d.t.Cleanup(cancel)
	d.ctx = ctx
	d.addParty(d.site, "Anna")
	d.addParty(d.far, "Ben")
	d.call("Anna", "Ben")
	vera := d.join(visited, "lobby", "Vera", silence())
	d.addReceiver("Vera", "audio", vera.(driver.TrackLister).Tracks, nil)
}

// recordOnly starts a site's recording of one participant.
func (d *callDay) recordOnly(at *site, name string) {
	var room admin.Room
	isNamed := func(p admin.Participant) bool { return p.Name == name }
	eventually(d.t, name+" is in the room", func() bool {
		room, _ = (&callDay{site: at}).operator().Room(d.ctx, "team")
		return slices.ContainsFunc(room.Participants, isNamed)
	})
	at.run("recorder", "start", "team", "--participant", room.Participants[slices.IndexFunc(room.Participants, isNamed)].ID)
}

func (d *callDay) awaitLine(name string, kind driver.What, text string) {
	d.t.Helper()
	must(d.t, d.parties[name].Saw(d.ctx, driver.Sight{What: kind, Text: text}))
}

// expectUnheard checks that the call continues, and that Vera receives none of it.
func (d *callDay) expectUnheard(step string) {
	d.t.Helper()
	<-time.After(4 * time.Second) // the period of the measurement
	must(d.t, d.parties["Ben"].Hears(d.ctx, "Anna"))
	if got := d.count(d.receivers[0]); len(got) > 0 {
		d.t.Fatalf("%s: Vera has received %v", step, got)
	}
}

const (
	othersRecorded    = "Another participant is being recorded. That recording does not include you."
	callRecorded      = "Your call is being recorded. To be left out, send /consent no in the chat."
	recordedElsewhere = "That recording runs at another site. It includes your call only while the call is part of this room's meeting."
)

// Vera is recorded, and later Anna. Neither recording opens Anna's call.
func TestRecordingBesideAPrivateCall(t *testing.T) {
	check := func(d *callDay, recorder *site, kind driver.What, notice string) {
		d.startCallBeside(recorder)
		d.recordOnly(recorder, "Vera")
		d.expectUnheard("Vera is recorded")
		d.awaitLine("Anna", driver.Said, othersRecorded)
		d.recordOnly(recorder, "Anna")
		d.awaitLine("Anna", kind, notice)
		d.expectUnheard("Anna is recorded")
	}
	t.Run("one node", func(t *testing.T) {
		s := installByGuides(t).start()
		d := newCallDay(s, s)
		check(d, s, driver.Whispered, callRecorded)
	})
	t.Run("two nodes", func(t *testing.T) {
		c := installByGuides(t).importedCluster("near", "far").start()
		d := newCallDay(c.nodes[0].site, c.nodes[1].site)
		check(d, d.far, driver.Whispered, callRecorded)
	})
	t.Run("federated", func(t *testing.T) {
		s, west := installByGuides(t), installByGuides(t)
		west.start().createTeamRoom()
		s.configure(`livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]`, west.http, west.file("livekit.secret"))
		d := newCallDay(s.start(), s)
		check(d, west, driver.Said, recordedElsewhere)
	})
}

// Vera reloads the meeting view, which ends her call with Anna and Ben. She and an Ahoy user learn why they hear nothing.
func TestVisitorsLearnOfAPrivateCall(t *testing.T) {
	c := installByGuides(t).importedCluster("near", "far").start()
	d := newCallDay(c.nodes[0].site, c.nodes[1].site)
	d.addParty(d.site, "Anna")
	d.addParty(d.far, "Ben")
	d.call("Anna", "Ben")
	vera := d.far.browser("Vera", "198.51.100.7")
	vera.is(inside, vera.join("team", d.link("team")))
	vera.is(inside, vera.reload())
	vera.sees("notice", "in a private call")
	must(t, d.parties["Anna"].HangUp(d.ctx))
	vera.sees("stream", `"private":true`)
	d.call("Anna", "Ben")

	const text = "Some participants are in a private call, which you cannot hear or see. To talk with you, they must call you. You can ask them in the chat."
	must(t, d.join(d.far, "ahoy", "Amy", silence()).Saw(d.ctx, driver.Sight{What: driver.Said, Text: text}))
}

func TestFederatedGuestLearnsOfAPrivateCall(t *testing.T) {
	s, west := installByGuides(t), installByGuides(t)
	west.start().createTeamRoom()
	s.configure(`livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]`, west.http, west.file("livekit.secret"))
	d := newCallDay(s.start(), s)
	d.addParty(s, "Anna")
	d.addParty(s, "Ben")
	d.call("Anna", "Ben")
	vera := west.browser("Vera", "198.51.100.7")
	vera.is(inside, vera.join("team", west.link("team")))
	vera.sees("notice", "private call")
}

func TestRecordingBesideAPrivateCallOnOtherPaths(t *testing.T) {
	t.Run("failover", func(t *testing.T) {
		c := installByGuides(t).importedCluster("a", "b")
		a, b := c.nodes[0], c.nodes[1]
		a.start()
		d := newCallDay(a.site, b.site)
		d.join(a.site, "lobby", "Olaf", silence())
		b.start()
		awaitCluster(a, b)
		b.shell("cp " + a.file("team.password") + " .")
		d.site = b.site
		d.startCallBeside(b.site)
		d.recordOnly(b.site, "Vera")
		d.expectUnheard("before")
		a.crash()
		<-time.After(25 * time.Second) // the failover
		d.expectUnheard("after the failover")
	})
	t.Run("federated with the previous release", func(t *testing.T) {
		s, west := installByGuides(t), installByGuides(t)
		west.binary = previousBinary(t)
		west.start().createTeamRoom()
		s.configure(`livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]`, west.http, west.file("livekit.secret"))
		d := newCallDay(s.start(), s)
		d.startCallBeside(west)
		west.run("recorder", "start", "team")
		d.awaitLine("Anna", driver.Said, recordedElsewhere)
		d.expectUnheard("the other site records")
	})
}

func TestNkMEDIARecordsItself(t *testing.T) {
	s := installByGuides(t)
	s.addDialects(`dialects: [{name: nkmedia, user_file: ` + s.file("users") + `}]`)
	s.shell(`echo 'of nkmedia' | dragoman user add nkmedia`)
	s.start().openByAhoy() // only a moderator records
	anna := s.mustOpenSpreed(visitorsRoom, "Anna")
	s.mustOpenSpreed(visitorsRoom, "Ben")
	must(t, anna.Call(limitTime(t, time.Minute), "Ben"))
	kind, _ := driver.Lookup("lobby")
	vera := kind.New(driver.Options{Addr: s.http, Path: "/lobby", Name: "Vera", Media: silence()})
	t.Cleanup(vera.Close)
	must(t, vera.Join(limitTime(t, time.Minute), visitorsRoom, bridge.Speaker))
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+s.http+"/nkmedia/", proxyHeader("192.0.2.5"))
	must(t, err)
	defer ws.Close()
	call := func(command string, data fields) fields {
		p := strings.Split(command, "/")
		must(t, ws.WriteJSON(fields{"class": p[0], "subclass": p[1], "cmd": p[2], "tid": 1, "data": data}))
		for {
			var m fields
			must(t, ws.ReadJSON(&m))
			if m["result"] != nil {
				if m["result"] != "ok" {
					t.Fatal(command, m)
				}
				data, _ := m["data"].(fields)
				return data
			}
		}
	}
	call("core/user/login", fields{"user": "nkmedia", "pass": "of nkmedia"})
	own := call("media/session/create", fields{"type": "publish", "conf_id": visitorsRoom, "offer": fields{"sdp": transcript.Wish{Type: "offer", Audio: "sendrecv"}.Offer()}})
	call("media/session/recorder_action", fields{"session_id": own["session_id"], "action": "start"})
	if vera.Hears(limitTime(t, 4*time.Second), "Anna") == nil {
		t.Error("Vera hears the private call")
	}
	must(t, anna.Saw(limitTime(t, time.Second), driver.Sight{What: driver.Said, Text: othersRecorded}))
}
