//go:build !race || long

package turn_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"dragoman/e2e/testkit"

	"dragoman/media"
	"dragoman/media/synth"
	"dragoman/media/turn"
)

// A relay-only client sends and receives audio and video over UDP and TCP, also if the engine advertises a mapped
// address.
func TestMediaByRelay(t *testing.T) {
	for name, c := range map[string]struct{ url, public string }{
		"udp":         {"turn:%s?transport=udp", ""},
		"tcp":         {"turn:%s?transport=tcp", ""},
		"mapped port": {"turn:%s?transport=udp", "127.0.0.1:9"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			m := media.Default()
			m.UDP, m.TCP = any, ""
			if c.public != "" {
				m.Advertise = []string{c.public}
			}
			e, err := media.New(m)
			must(t, err)
			defer func() { must(t, e.Close()) }()
			s := start(t, turn.Config{UDP: any, TCP: any, Media: e.AdvertisedAddrs()})
			e.SetTunnels(s.Tunnel)
			udp, tcp, _ := s.Addrs()
			at := udp
			if strings.HasSuffix(c.url, "tcp") {
				at = tcp
			}
			user, password, life := s.Credentials(time.Now())
			if life != 12*time.Hour {
				t.Errorf("credentials are good for %s", life)
			}
			devices := synth.NewClient(synth.Config{Relay: webrtc.ICEServer{
				URLs: []string{fmt.Sprintf(c.url, at)}, Username: user, Credential: string(password),
			}})
			defer devices.Close()
			exchange(ctx, t, e, devices)
			if got := s.Stats(); got.Allocations < 2 || got.Refused != 0 {
				t.Errorf("%+v", got)
			}
		})
	}
}
