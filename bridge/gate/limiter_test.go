package gate_test

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

func TestLimiterSeparatesClientsAtOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig{})
		for i, step := range []struct {
			person      string
			unguessable bool
			want        int
		}{{"", true, 50}, {"", false, 10}, {"", true, 50}, {"a", false, 10}, {"b", false, 10}, {"c", false, 10}, {"d", false, 10}, {"e", false, 0}} {
			c := bridge.Credentials{Remote: netip.MustParseAddr("192.0.2.1"), Secret: "wrong", Person: step.person, Unguessable: step.unguessable}
			n := 0
			for ; n < 50 && l.Try(c) == nil; n++ {
				l.Failed(c)
			}
			if n != step.want {
				t.Errorf("step %d: %d attempts, want %d", i, n, step.want)
			}
		}
	})
}

func TestLogLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l gate.LogLimiter
		for range 2 {
			for i := range 200 {
				if l.Allow("frequent") != (i < 20) || l.Allow(fmt.Sprint(i)) != (i < 99) {
					t.Fatal("line", i)
				}
			}
			<-time.After(time.Minute)
		}
	})
}
