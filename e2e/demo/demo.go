// Package demo plays a scripted meeting with clients of all dialects against a running server, and prints its
// progress and a table of the results.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// Place is the address of a dialect.
type Place struct {
	Addr string // host and port
	Path string // prefix of the dialect's paths; empty if it owns the root
}

// Room is the room in which the meeting takes place.
const Room = "demo"

// stepTimeout bounds each wait. It is only approached on a busy host, because a Spreed client sets up its peer
// connections one after another.
const stepTimeout = 3 * time.Minute

// devices sends sparse video and audio, because twelve participants each receive eleven others on one host.
var devices = synth.Config{Sparse: true, FewCodecs: true}

// Play joins one participant of each dialect and then a second one of each, so that every pair of dialects meets.
// The error describes the media or events that did not arrive. Successful steps are printed in any case, and the
// table of results at the end.
func Play(ctx context.Context, out io.Writer, places map[string]Place) error {
	m := &Meeting{Out: out}
	defer m.Close()
	names := []string{"Anna", "Ben", "Carla", "David", "Emma", "Felix", "Greta", "Hugo", "Ines", "Jan", "Karl", "Lena"}
	for range 2 {
		for _, dialect := range driver.Dialects() {
			place, ok := places[dialect.Name]
			if !ok {
				continue
			}
			name := names[len(m.Members)%len(names)]
			d := dialect.New(driver.Options{Addr: place.Addr, Path: place.Path, Name: name, Media: devices})
			if err := m.Enter(ctx, driver.Member{Driver: d, Name: name, Dialect: dialect.Name}, Room); err != nil {
				return err
			}
		}
		if err := m.Look(ctx); err != nil {
			return err
		}
	}
	first := m.Members[:(len(m.Members)+1)/2] // one of each dialect
	err := errors.Join(m.Talk(ctx), m.Share(ctx, first), m.Mute(ctx, first), m.Leave(ctx))
	m.printf("\n%s", &m.Table)
	return err
}

// Meeting runs the same steps for a group of participants and records the results in a table. Its methods return
// an error for media or events that did not arrive.
type Meeting struct {
	Out     io.Writer // receives progress messages
	Members []driver.Member
	Table   driver.Table
}

// Close closes the clients of the remaining members.
func (d *Meeting) Close() {
	for _, m := range d.Members {
		m.Close()
	}
}

func (d *Meeting) printf(format string, args ...any) { fmt.Fprintf(d.Out, format+"\n", args...) } //nolint:errcheck // progress output

// Enter joins a member to a room and publishes its camera and microphone.
func (d *Meeting) Enter(ctx context.Context, m driver.Member, room string) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	d.Members = append(d.Members, m)
	if err := m.Join(ctx, room, bridge.NoRole); err != nil {
		return fmt.Errorf("%s (%s) failed to join: %w", m.Name, m.Dialect, err)
	}
	if err := m.Publish(ctx, bridge.Camera); err != nil {
		return fmt.Errorf("%s (%s) failed to publish: %w", m.Name, m.Dialect, err)
	}
	d.printf("%s joins with %s", m.Name, m.Dialect)
	return nil
}

// Look waits until every member receives audio and video from every other member.
func (d *Meeting) Look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	m := driver.Look(ctx, d.Members, d.Members)
	d.printf("\n%s\n", m)
	for _, l := range d.Members {
		for _, s := range d.Members {
			r := m.Got(l.Name, s.Name)
			if r.Heard {
				d.Table.Got("audio", l.Dialect, s.Dialect)
			}
			if r.Saw {
				d.Table.Got("video", l.Dialect, s.Dialect)
			}
		}
	}
	return m.Err()
}

// forOthers calls f concurrently for every member except one. It records successes and ErrUnable in the table.
func (d *Meeting) forOthers(ctx context.Context, column string, of driver.Member, f func(context.Context, driver.Member) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	errs := make([]error, len(d.Members))
	var wg sync.WaitGroup
	for i, m := range d.Members {
		if m.Name == of.Name {
			continue
		}
		wg.Go(func() {
			switch err := f(ctx, m); {
			case err == nil:
				d.Table.Got(column, m.Dialect, of.Dialect)
			case errors.Is(err, driver.ErrUnable):
				d.Table.Unable(column, m.Dialect, of.Dialect)
			default:
				errs[i] = fmt.Errorf("%s (%s), %s of %s: %w", m.Name, m.Dialect, column, of.Name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// unable records that a member's dialect lacks a feature.
func (d *Meeting) unable(ctx context.Context, column string, of driver.Member) error {
	return d.forOthers(ctx, column, of, func(context.Context, driver.Member) error { return driver.ErrUnable })
}

// Talk makes every member that supports chat send a message to the room.
func (d *Meeting) Talk(ctx context.Context) error {
	for _, m := range d.Members {
		text := "hello from " + m.Dialect
		err := m.Say(ctx, "", text)
		if errors.Is(err, driver.ErrUnable) {
			if err := d.unable(ctx, "chat", m); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return fmt.Errorf("%s failed to send a chat message: %w", m.Name, err)
		}
		err = d.forOthers(ctx, "chat", m, func(ctx context.Context, l driver.Member) error {
			if !l.Shows(driver.Said) {
				return driver.ErrUnable
			}
			return l.Saw(ctx, driver.Sight{What: driver.Said, Who: m.Name, Text: text})
		})
		if err != nil {
			return err
		}
		d.printf("%s says %q; the others receive it", m.Name, text)
	}
	return nil
}

// Share makes the given members share a screen, one after another.
func (d *Meeting) Share(ctx context.Context, who []driver.Member) error {
	for _, m := range who {
		err := m.Publish(ctx, bridge.Screen)
		if errors.Is(err, driver.ErrUnable) {
			if err := d.unable(ctx, "screen", m); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return fmt.Errorf("%s failed to share a screen: %w", m.Name, err)
		}
		err = d.forOthers(ctx, "screen", m, func(ctx context.Context, l driver.Member) error {
			f, err := l.Sees(ctx, m.Name, bridge.Screen)
			if err == nil && f.Source != m.Source() {
				err = fmt.Errorf("the screen of %s carries another participant's video", m.Name)
			}
			return err
		})
		if err != nil {
			return err
		}
		d.printf("%s shares a screen; the others receive it", m.Name)
		if err := m.Unpublish(ctx, bridge.Screen); err != nil {
			return err
		}
	}
	return nil
}

// Mute makes the given members mute themselves. It checks that their audio stops, and that dialects with a mute
// indicator report it.
func (d *Meeting) Mute(ctx context.Context, who []driver.Member) error {
	for _, m := range who {
		if err := m.Mute(ctx, true); err != nil {
			return fmt.Errorf("%s failed to mute: %w", m.Name, err)
		}
		err := d.forOthers(ctx, "mute", m, func(ctx context.Context, l driver.Member) error {
			if l.Shows(driver.Muted) {
				if err := l.Saw(ctx, driver.Sight{What: driver.Muted, Who: m.Name}); err != nil {
					return err
				}
			}
			return l.Deaf(ctx, m.Name)
		})
		if err != nil {
			return err
		}
		d.printf("%s mutes; the others receive no audio", m.Name)
		if err := m.Mute(ctx, false); err != nil {
			return err
		}
	}
	return nil
}

// Leave makes all members leave, one after another.
func (d *Meeting) Leave(ctx context.Context) error {
	for len(d.Members) > 0 {
		m := d.Members[0]
		if err := m.Leave(ctx); err != nil {
			return fmt.Errorf("%s failed to leave: %w", m.Name, err)
		}
		err := d.forOthers(ctx, "leave", m, func(ctx context.Context, l driver.Member) error {
			return l.Saw(ctx, driver.Sight{What: driver.Left, Who: m.Name})
		})
		if err != nil {
			return err
		}
		m.Close()
		d.Members = d.Members[1:]
		d.printf("%s leaves", m.Name)
	}
	return nil
}
