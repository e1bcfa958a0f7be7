//go:build !race || long

package livekit_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"dragoman/cluster/clustertest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/e2e/testkit/leaks"
	"dragoman/media/mediatest"
)

// againstLiveKit selects the server behind livekittest.Share. In the long tier it is a LiveKit
// server; otherwise it is Dragoman's LiveKit dialect in this process.
var againstLiveKit bool

func TestMain(m *testing.M) {
	quiet.SDK()
	mediatest.PreventDeadlock()
	var tests goleak.TestingM = livekittest.Main{M: m}
	if !againstLiveKit {
		tests = againstDragoman{tests}
	}
	const sdk = "github.com/livekit/server-sdk-go/v2.(*RTCEngine)."
	leaks.Main(tests,
		goleak.IgnoreAnyFunction(clustertest.LastProbe),
		// A closed client of the SDK keeps sleeping, for ten seconds if its server is gone.
		goleak.IgnoreAnyFunction(sdk+"Close.func1"), goleak.IgnoreAnyFunction(sdk+"handleDisconnect.func1"))
}

// againstDragoman runs tests with a Dragoman node as their shared server.
type againstDragoman struct{ tests goleak.TestingM }

func (a againstDragoman) Run() int {
	const anyPort = "127.0.0.1:0"
	c := config.Development()
	c.HTTP.Listen, c.Admin.Listen, c.Media.UDP, c.Media.TCP = anyPort, anyPort, anyPort, anyPort
	c.Cluster.Name = "peer"
	c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{
		"keys": []any{map[string]any{"key": livekittest.Key, "secret": livekittest.Secret}},
	}}}
	s, err := serve.New(c, serve.Options{Version: "test"})
	if err == nil {
		err = s.Start(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "start the shared node:", err)
		return 1
	}
	livekittest.ShareRunning(s.Ports().HTTP + "/livekit")
	code := a.tests.Run()
	if err := s.Close(); err != nil {
		fmt.Fprintln(os.Stderr, "close the shared node:", err)
		return 1
	}
	return code
}
