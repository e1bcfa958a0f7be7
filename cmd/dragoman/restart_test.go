//go:build !race || long

package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/livekit/guest"
	"dragoman/cmd/serve"
	"dragoman/e2e/driver"
	"dragoman/media/mediatest"
)

// idlePaths are where clients of each dialect connect that may be in no meeting. Those of
// k3k come with a ticket for one.
var idlePaths = []string{"/ahoy/", "/asn/ws", "/nkmedia/nkapi/ws", "/spreed/ws"}

// running starts the program as it is where it has a configuration, but for its ports.
func running(t *testing.T, flags ...string) (end func(syscall.Signal), over <-chan struct{}, p serve.Ports) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "ports.json")
	c, out := program(t, append(append(anyPorts(), "serve", "--ports-file="+file), flags...)...)
	p = ports(t, file)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := c.Wait(); err != nil && t.Context().Err() == nil {
			t.Errorf("%v\n%s", err, out)
		}
	}()
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may be gone
		<-ended
	})
	return func(s syscall.Signal) {
		if err := c.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}, ended, p
}

// Clients that are connected and in no meeting hold up nothing.
func TestStopWithIdleConnections(t *testing.T) {
	t.Parallel()
	end, over, p := running(t, "--drain-timeout=30m", "--drain-spread=1m")
	for _, path := range idlePaths {
		ws, r, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+p.HTTP+path, nil)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		r.Body.Close()
		defer ws.Close()
	}
	end(syscall.SIGTERM)
	select {
	case <-over:
	case <-time.After(bridgetest.Timeout):
		t.Error("the node is still up")
	}
}

// visitor is somebody who comes in by some dialect.
func visitor(ctx context.Context, t *testing.T, p serve.Ports, d driver.Dialect, room, name string) (driver.Driver, error) {
	t.Helper()
	v := d.New(driver.Options{Addr: p.HTTP, Path: "/" + d.Name, Name: name, Media: mediatest.Config{Sparse: true}})
	t.Cleanup(v.Close)
	err := v.Join(ctx, room, bridge.NoRole)
	if err == nil && d.JoinsByMedia {
		err = v.Publish(ctx, bridge.Camera)
	}
	return v, err
}

// A meeting that is running when its node is told to go stays open, in every dialect, to
// who reloads the page and to newcomers, and nobody is cut off before its time.
func TestStopWithAMeeting(t *testing.T) {
	t.Parallel()
	end, over, p := running(t, "--drain-timeout=30m", "--drain-spread=0s")
	ctx, cancel := context.WithTimeout(t.Context(), bridgetest.Timeout)
	defer cancel()
	in := map[string]driver.Driver{}
	enter := func(d driver.Dialect, name string) {
		t.Helper()
		v, err := visitor(ctx, t, p, d, "demo", name)
		if err != nil {
			t.Fatalf("%s: %v, %v", name, err, errors.Unwrap(err))
		}
		in[name] = v
	}
	for _, d := range driver.Dialects() {
		enter(d, "stays "+d.Name)
		enter(d, "reloads "+d.Name)
	}
	end(syscall.SIGTERM)
	wait(t, "draining", func() bool {
		_, _, stderr := dragoman("healthcheck", "--url=http://"+p.Admin, "--ready")
		return strings.Contains(stderr, "draining")
	})
	for _, d := range driver.Dialects() {
		in["reloads "+d.Name].Close()
		enter(d, "reloads "+d.Name)
		enter(d, "new "+d.Name)
		if _, err := visitor(ctx, t, p, d, "another "+d.Name, "late"); err == nil {
			t.Errorf("%s: a new meeting has begun", d.Name)
		} else if _, refused := errors.AsType[*driver.Refused](err); !refused {
			t.Errorf("%s: a new meeting: %v", d.Name, err)
		}
	}
	for name, v := range in {
		if n, err := v.Times(ctx, driver.Sight{What: driver.Gone}); n > 0 || err != nil {
			t.Errorf("%s was cut off: %v", name, err)
		}
	}
	end(syscall.SIGTERM)
	for name, v := range in {
		if err := toldOfTheEnd(ctx, v); err != nil && !errors.Is(err, driver.ErrClosed) {
			t.Errorf("%s is not told of the end: %v", name, err)
		}
	}
	<-over
}

func toldOfTheEnd(ctx context.Context, v driver.Driver) error {
	if g, ok := v.(*driver.Guest); ok { // which looks for another node for a minute
		return g.Client().WaitTold(ctx, guest.Told{What: guest.Reconnecting})
	}
	return v.Saw(ctx, driver.Sight{What: driver.Gone})
}
