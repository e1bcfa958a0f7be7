package dialects_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// counted is a Host that counts the calls of List.
type counted struct {
	bridge.Host
	mu    sync.Mutex
	lists int
}

func (h *counted) List(ctx context.Context) ([]bridge.Info, error) {
	h.mu.Lock()
	h.lists++
	h.mu.Unlock()
	return h.Host.List(ctx)
}

// Any number of searches, even without a match, list the rooms at most once a second. A newly created room is
// still found.
func TestDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := bridge.NewLocal(bridge.LocalConfig{})
		defer l.Close(context.Background())
		h := &counted{Host: l}
		d := dialects.NewDirectory(h)
		find := func(title string, want int) {
			found, err := d.Find(t.Context(), func(r bridge.Info) bool { return r.Title == title })
			if err != nil || len(found) != want {
				t.Errorf("%d rooms are called %q, want %d (%v)", len(found), title, want, err)
			}
		}
		for i := range 3 {
			title := fmt.Sprint("Room ", i)
			if err := l.Create(t.Context(), bridge.Spec{ID: bridge.RoomID(fmt.Sprint(i)), Settings: bridge.Settings{Title: title}}); err != nil {
				t.Fatal(err)
			}
			find(title, 1)
		}
		begin, before := time.Now(), h.lists
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() {
				for range 10 {
					find("nothing", 0)
					find("Room 1", 1)
				}
			})
		}
		all.Wait()
		if took, most := time.Since(begin), int(time.Since(begin)/time.Second)+1; h.lists-before > most {
			t.Errorf("List was called %d times in %s", h.lists-before, took)
		}
		before = h.lists
		for range 100 {
			if all, err := d.List(t.Context()); err != nil || len(all) != 3 {
				t.Errorf("%d rooms are listed (%v)", len(all), err)
			}
		}
		if h.lists > before+1 {
			t.Errorf("List was called %d times, want at most 1", h.lists-before)
		}
		if err := l.Create(t.Context(), bridge.Spec{ID: "new"}); err != nil {
			t.Fatal(err)
		}
		d.Renew()
		if all, err := d.List(t.Context()); err != nil || len(all) != 4 {
			t.Errorf("%d rooms are listed after one more was made (%v)", len(all), err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := d.Find(ctx, func(bridge.Info) bool { return false }); bridge.CodeOf(err) != bridge.Unavailable {
			t.Errorf("Find with a canceled context = %v, want Unavailable", err)
		}
	})
}

// slowHost takes longer for its first lists than a list is cached.
type slowHost struct {
	bridge.Host
	lists int
}

func (h *slowHost) List(ctx context.Context) ([]bridge.Info, error) {
	h.lists++
	if h.lists < 5 {
		bridge.Sleep(ctx, 2*time.Second)
	}
	return []bridge.Info{{ID: "room"}}, nil
}

func TestDirectoryReturnsASlowList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &slowHost{}
		rooms, err := dialects.NewDirectory(h).List(t.Context())
		if err != nil || len(rooms) != 1 || h.lists != 1 {
			t.Errorf("%d rooms after %d lists: %v", len(rooms), h.lists, err)
		}
	})
}
