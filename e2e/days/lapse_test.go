//go:build long && !race

package days

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

func previousBinary(t *testing.T) string {
	path, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	return path
}

func (s *site) openSpreed(room, name string, wait time.Duration) (driver.Caller, error) {
	kind, _ := driver.Lookup("spreed")
	c := kind.New(driver.Options{Addr: s.http, Path: "/spreed", Name: name, Habit: driver.SpreedReturning, Media: synth.Config{FewCodecs: true, FPS: 5, Bitrate: 30_000}})
	s.t.Cleanup(c.Close)
	ctx, cancel := context.WithTimeout(s.t.Context(), wait)
	defer cancel()
	if err := c.Join(ctx, room, bridge.Speaker); err != nil {
		return nil, err
	}
	return c.(driver.Caller), c.Publish(ctx, bridge.Camera)
}

func (s *site) mustOpenSpreed(room, name string) driver.Caller {
	s.t.Helper()
	c, err := s.openSpreed(room, name, 30*time.Second)
	must(s.t, err)
	return c
}

func limitTime(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

const visitorsRoom = "stand-up"

// openByAhoy creates a room without passwords, in which every visitor moderates.
func (s *site) openByAhoy() driver.Driver {
	kind, _ := driver.Lookup("ahoy")
	amy := kind.New(driver.Options{Addr: s.http, Path: "/ahoy", Name: "Amy", Media: silence()})
	s.t.Cleanup(amy.Close)
	must(s.t, amy.Join(limitTime(s.t, time.Minute), visitorsRoom, bridge.Speaker))
	return amy
}

func restrictAndLeave(at *site) {
	vic := at.browser("Vic", "198.51.100.7")
	vic.is(inside, vic.join(visitorsRoom, ""))
	vic.do("noMicrophones", fields{"on": true})
	vic.do("lock", fields{"on": true})
	vic.leave()
}

func expectLifted(at *site) {
	t := at.t
	<-time.After(40 * time.Second) // the restrictions lapse after 30 s
	cleo, err := at.openSpreed(visitorsRoom, "Cleo", 20*time.Second)
	if err != nil {
		t.Fatalf("still locked: %v", err)
	}
	at.mustOpenSpreed(visitorsRoom, "Dora")
	must(t, cleo.Call(limitTime(t, 30*time.Second), "Dora"))
	must(t, cleo.Hears(limitTime(t, 20*time.Second), "Dora"))
}

// The room of Spreed's users stays theirs after a restart, also if a visitor returns first.
func TestVisitorOfASpreedRoom(t *testing.T) {
	s := installByGuides(t).start()
	s.mustOpenSpreed("sales", "Anna")
	for _, name := range []string{"Vic", "Vera"} {
		visitor := s.browser(name, "198.51.100.7")
		visitor.is(inside, visitor.joinWith(fields{"room": "sales", "create": true}))
		for _, request := range []string{"lock", "waitingRoom", "end"} {
			if visitor.try(request, fields{"on": true}) == "" {
				t.Fatalf("%s may send %s", name, request)
			}
		}
		s.stop()
		s.start()
	}
}

// A visitor locks the room and leaves. An Ahoy moderator can lift that lock, until she leaves too.
func TestLockLastsWithAnAhoyModerator(t *testing.T) {
	s := installByGuides(t).start()
	amy := s.openByAhoy()
	s.mustOpenSpreed(visitorsRoom, "Anna")
	restrictAndLeave(s)
	<-time.After(35 * time.Second) // the restrictions lapse after 30 s
	if _, err := s.openSpreed(visitorsRoom, "Ben", 20*time.Second); err == nil {
		t.Fatal("the lock has lapsed")
	}
	must(t, amy.Leave(t.Context()))
	expectLifted(s)
}

// A visitor disables the microphones of Spreed's users, locks the room and leaves.
func TestVisitorSilencesSpreedUsers(t *testing.T) {
	for _, setup := range []string{"running", "restarted"} {
		t.Run(setup, func(t *testing.T) {
			s := installByGuides(t).start()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			open := func(name string) (driver.Caller, error) { return s.openSpreed(visitorsRoom, name, 30*time.Second) }
			amy := s.openByAhoy()
			anna, err := open("Anna")
			must(t, err)
			must(t, amy.Leave(ctx))
			ben, err := open("Ben")
			must(t, err)
			must(t, anna.Call(ctx, "Ben"))
			must(t, anna.Hears(ctx, "Ben"))

			restrictAndLeave(s)
			if _, err := open("Cleo"); err == nil {
				t.Fatal("the room is not locked")
			}
			if setup == "restarted" {
				s.stop()
				s.start()
				must(t, anna.Join(ctx, visitorsRoom, bridge.Speaker))
				must(t, ben.Join(ctx, visitorsRoom, bridge.Speaker))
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

func TestRestrictionsLapseInACluster(t *testing.T) {
	t.Run("old edge", func(t *testing.T) {
		c := installByGuides(t).importedCluster("old", "new")
		old, current := c.nodes[0], c.nodes[1]
		old.binary = previousBinary(t)
		current.start()
		first := current.openByAhoy()
		old.start()
		awaitCluster(old, current)
		old.mustOpenSpreed(visitorsRoom, "Anna")
		must(t, first.Leave(t.Context()))
		restrictAndLeave(old.site)
		expectLifted(old.site)
	})
	t.Run("failover", func(t *testing.T) {
		c := installByGuides(t).importedCluster("a", "b")
		a, b := c.nodes[0], c.nodes[1]
		first := a.start().openByAhoy()
		b.start()
		awaitCluster(a, b)
		b.mustOpenSpreed(visitorsRoom, "Anna")
		must(t, first.Leave(t.Context()))
		restrictAndLeave(b.site)
		<-time.After(2 * time.Second) // the replication of the decisions
		a.crash()
		<-time.After(20 * time.Second) // the failover
		expectLifted(b.site)
	})
}
