//go:build long && !race

package days

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// startCallBeside lets Anna call Ben, and adds Vera with the meeting view on a site.
func (d *callDay) startCallBeside(visited *site) (vera driver.Driver) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Minute)
	d.t.Cleanup(cancel)
	d.ctx = ctx
	d.addParty(d.site, "Anna")
	d.addParty(d.far, "Ben")
	d.call("Anna", "Ben")
	vera = d.join(visited, "lobby", "Vera", silence())
	d.addReceiver("Vera", "audio", vera.(driver.TrackLister).Tracks, nil)
	return vera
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

func (d *callDay) expectAnnaRecorded(vera driver.Driver) {
	d.t.Helper()
	d.awaitLine("Anna", driver.Whispered, "While you are recorded, your call is part of this room's meeting. All participants of the room can hear and see you.")
	must(d.t, vera.Hears(d.ctx, "Anna"))
}

const othersRecorded = "Another participant is being recorded. That recording does not include you."

// Vera is recorded, and later Anna. Only the second recording opens Anna's call.
func TestRecordingBesideAPrivateCall(t *testing.T) {
	check := func(d *callDay, recorder *site, vera driver.Driver) {
		d.recordOnly(recorder, "Vera")
		d.expectUnheard("Vera is recorded")
		d.awaitLine("Anna", driver.Said, othersRecorded)
		d.recordOnly(recorder, "Anna")
		d.expectAnnaRecorded(vera)
	}
	t.Run("one node", func(t *testing.T) {
		s := installByGuides(t).start()
		d := newCallDay(s, s)
		check(d, s, d.startCallBeside(s))
	})
	t.Run("two nodes", func(t *testing.T) {
		c := installByGuides(t).importedCluster("near", "far").start()
		d := newCallDay(c.nodes[0].site, c.nodes[1].site)
		check(d, d.far, d.startCallBeside(d.far))
	})
	t.Run("federated", func(t *testing.T) {
		s, west := installByGuides(t), installByGuides(t)
		west.start().createTeamRoom()
		s.configure(`livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]`, west.http, west.file("livekit.secret"))
		d := newCallDay(s.start(), s)
		check(d, west, d.startCallBeside(west))
	})
}

// A node of 0.10.0 does not know whom a recording captures. If it runs the room, the parties learn that the call is
// public. The call becomes private when a newer node takes the room over.
func TestRecordingBesideAPrivateCallDuringAnUpgrade(t *testing.T) {
	previous, err := filepath.Abs("../../bin/dragoman-57d64ed0")
	must(t, err)
	c := installByGuides(t).importedCluster("old", "new")
	old, current := c.nodes[0], c.nodes[1]
	old.binary = previous
	old.start()
	d := newCallDay(old.site, current.site)
	d.join(old.site, "lobby", "Olaf", silence()) // the room runs on the old node
	current.start()
	awaitCluster(old, current)
	d.site = current.site
	vera := d.startCallBeside(current.site)
	d.recordOnly(current.site, "Vera")
	d.expectAnnaRecorded(vera)

	old.stop()
	d.awaitLine("Anna", driver.Whispered, "Only the participants of your call can hear and see you now.")
	d.count(d.receivers[0])
	d.expectUnheard("the new node runs the room")

	old.start()
	awaitCluster(old, current)
	d.join(old.site, "lobby", "Olga", silence())
	d.expectUnheard("the old node is an edge")
}

// A visitor disables the microphones on Spreed's front page, locks it and leaves.
func TestVisitorSilencesTheFrontPage(t *testing.T) {
	for _, setup := range []string{"running", "restarted"} {
		t.Run(setup, func(t *testing.T) {
			s := installByGuides(t).start()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			kind, _ := driver.Lookup("spreed")
			open := func(name string) (driver.Caller, error) {
				media := synth.Config{FewCodecs: true, FPS: 5, Bitrate: 30_000}
				c := kind.New(driver.Options{Addr: s.http, Path: "/spreed", Name: name, Habit: driver.SpreedReturning, Media: media})
				t.Cleanup(c.Close)
				if err := c.Join(ctx, "lobby", bridge.Speaker); err != nil {
					return nil, err
				}
				return c.(driver.Caller), c.Publish(ctx, bridge.Camera)
			}
			anna, err := open("Anna")
			must(t, err)
			ben, err := open("Ben")
			must(t, err)
			must(t, anna.Call(ctx, "Ben"))
			must(t, anna.Hears(ctx, "Ben"))

			visitor := s.browser("Vic", "198.51.100.7")
			visitor.is(inside, visitor.join("lobby", ""))
			visitor.do("noMicrophones", fields{"on": true})
			visitor.do("lock", fields{"on": true})
			visitor.leave()
			if _, err := open("Cleo"); err == nil {
				t.Fatal("the room is not locked")
			}
			if setup == "restarted" {
				s.stop()
				s.start()
				must(t, anna.Join(ctx, "lobby", bridge.Speaker))
				must(t, ben.Join(ctx, "lobby", bridge.Speaker))
			}

			<-time.After(35 * time.Second) // the restrictions lapse after 30 s
			cleo, err := open("Cleo")
			must(t, err)
			if setup == "running" {
				must(t, anna.Hears(ctx, "Ben"))
			}
			_, err = open("Dora")
			must(t, err)
			must(t, cleo.Call(ctx, "Dora"))
			must(t, cleo.Hears(ctx, "Dora"))
		})
	}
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
