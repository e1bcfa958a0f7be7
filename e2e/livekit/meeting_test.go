//go:build long

package livekit

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"dragoman/bridge"

	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/demo"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// TestSmallMeeting covers the same code as TestMeeting, with few enough participants for the race detector.
func TestSmallMeeting(t *testing.T) {
	t.Parallel()
	runMeeting(t, driver.Dialects()[:2])
}

func runMeeting(t *testing.T, local []driver.Dialect) {
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	var out bytes.Buffer
	m := &demo.Meeting{Out: &out}
	defer func() { m.Close() }()
	err := joinAll(s, m, n, lk, local, "meeting", false)
	if err == nil {
		err = errors.Join(m.Look(s.ctx), m.Talk(s.ctx), m.Share(s.ctx, slices.Clone(m.Members)), m.Mute(s.ctx, slices.Clone(m.Members)), m.Leave(s.ctx))
	}
	if err == nil { // reverse the order, so that those who left first now see the others leave
		err = errors.Join(joinAll(s, m, n, lk, local, "again", true), m.Look(s.ctx), m.Leave(s.ctx))
	}
	t.Logf("%s\n\n%s", &out, &m.Table)
	if err != nil {
		t.Fatal(err)
	}
	// There is only one participant per dialect, so no dialect receives from itself.
	dialects := len(local)
	want := (dialects+1)*(dialects+1) - dialects
	for _, c := range driver.Columns() {
		if got, unable := m.Table.Count(c); got+unable != want {
			t.Errorf("%s: worked for %d pairs and is unsupported for %d, want %d in total", c, got, unable, want)
		}
	}
}

// joinAll joins one participant of each dialect and two LiveKit participants, one first and one last.
func joinAll(s *stage, m *demo.Meeting, n *node.Node, lk *livekittest.Server, local []driver.Dialect, room string, reverse bool) error {
	devices := cheap(synth.Config{})
	guest := func(name string) driver.Member {
		return driver.Member{Driver: New(lk, name, livekittest.JoinOptions{Media: devices}), Name: name, Dialect: Dialect}
	}
	all := []driver.Member{guest("Lara")}
	for _, d := range local {
		addr, path := n.Place(d.Name)
		name := "Of " + d.Name
		all = append(all, driver.Member{Driver: d.New(driver.Options{Addr: addr, Path: path, Name: name, Media: devices}), Name: name, Dialect: d.Name})
	}
	all = append(all, guest("Luc"))
	if reverse {
		slices.Reverse(all)
	}
	var err error
	for _, p := range all {
		err = errors.Join(err, m.Enter(s.ctx, p, room))
	}
	return err
}

// TestCameraLater checks a participant who starts with only a microphone: its video arrives when the camera is
// turned on, its audio continues when the camera is turned off, and the video can resume.
func TestCameraLater(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	lara := lk.Join(t, "r", "Lara", livekittest.JoinOptions{})
	if err := lara.Publish(livekittest.Microphone); err != nil {
		t.Fatal(err)
	}
	var all []driver.Member
	for _, d := range driver.Dialects() {
		all = append(all, s.enterAt(n, d.Name, "r", "Of "+d.Name))
	}
	s.together(all, "hears Lara", func(ctx context.Context, m driver.Member) error { return m.Hears(ctx, "Lara") })
	for range 2 {
		if err := lara.Publish(livekittest.Camera); err != nil {
			t.Fatal(err)
		}
		s.together(all, "sees Lara", func(ctx context.Context, m driver.Member) error {
			f, err := m.Sees(ctx, "Lara", bridge.Camera)
			if err == nil && f.Source != lara.Source() {
				err = errors.New("received another participant's video")
			}
			return errors.Join(err, m.Hears(ctx, "Lara"))
		})
		if err := lara.Unpublish(livekittest.Camera); err != nil {
			t.Fatal(err)
		}
		s.together(all, "hears Lara without video", func(ctx context.Context, m driver.Member) error { return m.Hears(ctx, "Lara") })
	}
}

// together calls f for several participants concurrently and fails the test on error.
func (s *stage) together(all []driver.Member, what string, f func(ctx context.Context, m driver.Member) error) {
	s.Helper()
	s.do(what, func(ctx context.Context) error { return driver.Each(ctx, all, f) })
}
