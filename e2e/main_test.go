//go:build !race || long

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// childEnv makes this test binary run as a client, so that a test can kill it.
const childEnv = "DRAGOMAN_E2E_CLIENT"

// child configures a client in a child process.
type child struct {
	Dialect, Addr, Path, Room, Name string
}

func TestMain(m *testing.M) {
	if text := os.Getenv(childEnv); text != "" {
		os.Exit(runChildClient(text))
	}
	if text := os.Getenv(serverEnv); text != "" {
		os.Exit(runChildNode(text))
	}
	quiet.SDK()
	testkit.SetParallel(8) // with more meetings on a busy host, a call exceeds the 5 s of asn's protocol
	mediatest.Main(m, goleak.IgnoreAnyFunction(mediatest.Unstopped),
		goleak.IgnoreAnyFunction(clustertest.LastProbe))
}

// runChildClient joins, publishes, prints "in" and runs until it is killed.
func runChildClient(text string) int {
	err := func() error {
		var c child
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			return err
		}
		d, ok := driver.Lookup(c.Dialect)
		if !ok {
			return fmt.Errorf("no dialect %q", c.Dialect)
		}
		p := d.New(driver.Options{Addr: c.Addr, Path: c.Path, Name: c.Name, Media: synth.Config{Sparse: true, FewCodecs: true}})
		defer p.Close()
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		if err := p.Join(ctx, c.Room, bridge.NoRole); err != nil {
			return err
		}
		if err := p.Publish(ctx, bridge.Camera); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(os.Stdout, "in"); err != nil {
			return err
		}
		_, err := os.Stdin.Read(make([]byte, 1)) // the parent holds it open
		return err
	}()
	fmt.Fprintln(os.Stderr, err)
	return 1
}
