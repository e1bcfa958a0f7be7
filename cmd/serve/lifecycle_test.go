package serve

import (
	"context"
	"errors"
	"slices"
	"testing"

	"dragoman/bridge"
)

// loggedService follows the recipe in cmd/README.md, and appends each step of its life to steps.
func loggedService(name string, steps chan<- string, result error) service {
	return func(_ context.Context, s *Server) error {
		steps <- "start " + name
		s.life.onStop(func(context.Context) error { steps <- "stop " + name; return nil })
		s.life.onClose(func(context.Context) error { steps <- "close " + name; return nil })
		s.life.spawn(func(ctx context.Context) { <-ctx.Done(); steps <- "task ended" })
		return result
	}
}

// TestAddedServices checks the order in which services start and stop, also if one of them fails to start.
func TestAddedServices(t *testing.T) {
	for name, c := range map[string]struct {
		result error
		want   []string
	}{
		"started": {nil, []string{
			"start a", "start b", "start c", "stop c", "stop b", "stop a", "task ended", "task ended", "task ended", "close c", "close b", "close a",
		}},
		"b fails": {errors.New("no SIP port"), []string{
			"start a", "start b", "stop b", "stop a", "task ended", "task ended", "close b", "close a",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := New(free(), Options{})
			if err != nil {
				t.Fatal(err)
			}
			steps := make(chan string, 20)
			list := append(services(), loggedService("a", steps, nil), loggedService("b", steps, c.result), loggedService("c", steps, nil))
			if err := s.start(t.Context(), list); !errors.Is(err, c.result) {
				t.Errorf("start: %v", err)
			}
			if c.result == nil {
				if err := s.Close(); err != nil {
					t.Error(err)
				}
			}
			close(steps)
			var got []string
			for step := range steps {
				got = append(got, step)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestDependenciesOutliveAService checks that an added service can use the rooms when it stops, and the
// database when it closes.
func TestDependenciesOutliveAService(t *testing.T) {
	s, err := New(free(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	err = s.start(t.Context(), append(services(), func(_ context.Context, s *Server) error {
		s.life.onStop(func(ctx context.Context) error { return s.rooms.Create(ctx, bridge.Spec{ID: "last"}) })
		s.life.onClose(s.db.Ready)
		return nil
	}))
	if err := errors.Join(err, s.Close()); err != nil {
		t.Error(err)
	}
}

func TestServerThatNeverStarted(t *testing.T) {
	s, err := New(free(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	s.Drain(true)
	s.SkipDrain()
	if _, err := s.Reload(t.Context()); err == nil {
		t.Error("Reload succeeded before Start")
	}
	if err := errors.Join(s.Alive(t.Context()), s.Close()); err != nil {
		t.Error(err)
	}
	if err := s.Start(t.Context()); err == nil {
		t.Error("Start succeeded after Close")
	}
}
