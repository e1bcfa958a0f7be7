package output_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

func resolveTo(addresses string) func(context.Context, string) ([]netip.Addr, error) {
	return func(context.Context, string) (found []netip.Addr, err error) {
		switch addresses {
		case "unknown":
			return nil, &net.DNSError{IsNotFound: true}
		case "timeout":
			return nil, &net.DNSError{IsTimeout: true}
		}
		for a := range strings.FieldsSeq(addresses) {
			found = append(found, netip.MustParseAddr(a))
		}
		return found, nil
	}
}

func TestPolicyCheck(t *testing.T) {
	type row struct {
		entries, host, addresses string
		want                     bridge.Code
	}
	rows := []row{
		{"", "example.org", "203.0.113.7", bridge.Forbidden},
		{"*", "example.org", "203.0.113.7", 0},
		{"*", "example.org", "2001:db8::1", 0},
		{"*", "example.org", "64:ff9b::203.0.113.7", 0},
		{"Example.org.", "EXAMPLE.org.", "203.0.113.7", 0},
		{"example.org", "a.example.org", "203.0.113.7", bridge.Forbidden},
		{"*.example.org", "a.b.example.org", "203.0.113.7", 0},
		{"*.example.org", "example.org", "203.0.113.7", bridge.Forbidden},
		{"*.example.org", "badexample.org", "203.0.113.7", bridge.Forbidden},
		{"example.org", "example.org", "10.1.2.3", bridge.Forbidden},
		{"10.1.0.0/16", "example.org", "::ffff:10.1.2.3", 0},
		{"10.1.0.0/16", "example.org", "203.0.113.7", bridge.Forbidden},
		{"10.1.0.0/16", "example.org", "unknown", bridge.Forbidden},
		{"10.1.2.3", "10.1.2.3", "", 0},
		{"10.1.2.3", "10.1.2.4", "", bridge.Forbidden},
		{"203.0.113.9", "example.org", "203.0.113.9", 0},
		{"*", "[::ffff:127.0.0.1]", "", bridge.Forbidden},
		{"*", "example.org", "unknown", bridge.BadRequest},
		{"*", "example.org", "timeout", bridge.Unavailable},
	}
	for a := range strings.FieldsSeq(`127.0.0.1 0.0.0.0 0.1.2.3 10.0.0.1 172.16.0.1 192.168.0.1 169.254.1.1 100.64.0.1 192.0.0.8 198.18.0.1 224.0.0.1
		255.255.255.255 203.0.113.9 :: ::1 fe80::1 fe80::1%eth0 fd00::1 fec0::1 ff02::1 ::ffff:10.0.0.1 ::10.0.0.1 64:ff9b::10.0.0.1 64:ff9b::203.0.113.9
		64:ff9b:1::1 2002:7f00:1::1 2001::1`) {
		rows = append(rows, row{"*", "example.org", a, bridge.Forbidden})
	}
	for _, r := range rows {
		p := parsePolicy(t, strings.Fields(r.entries)...)
		p.Lookup, p.IsOwn = resolveTo(r.addresses), func(a netip.Addr) bool { return a.String() == "203.0.113.9" }
		p.Dial = func(context.Context, string, string) (net.Conn, error) {
			t.Error("the check has dialed")
			return nil, errors.ErrUnsupported
		}
		if err := p.Check(t.Context(), parseURL(t, "rtmp://"+r.host+"/live/key")); bridge.CodeOf(err) != r.want {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

func TestInvalidPolicy(t *testing.T) {
	for _, entry := range []string{"", "rtmp://example.org/live/planted", "example.org:1935", "a.*.org", "*example.org", "10.0.0.0/33"} {
		if _, err := output.ParsePolicy([]string{"*", entry}); err == nil || !strings.HasPrefix(err.Error(), "entry 2 ") || strings.Contains(err.Error(), "planted") {
			t.Errorf("%q: %v", entry, err)
		}
	}
}

func TestEveryDialIsChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		addresses := make(chan string, 1)
		addresses <- "10.0.0.1 203.0.113.7"
		d.policy.Lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			select {
			case a := <-addresses:
				return resolveTo(a)(ctx, host)
			default:
				return resolveTo("10.0.0.1")(ctx, host)
			}
		}
		out := d.start(testURL, output.Options{})
		play(out, 0, 6)
		d.Set(outputtest.Behavior{IsDown: true})
		d.Set(outputtest.Behavior{})
		time.Sleep(time.Minute) // virtual time
		checkStatus(t, out, bridge.OutputFailed, "its address is internal")
		if !slices.Equal(d.Dialed(), []string{"203.0.113.7:1935"}) {
			t.Errorf("dialed %v", d.Dialed())
		}
	})
}

func TestUnreachableAddressLeavesTimeForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		d.policy.Lookup = resolveTo("2001:db8::1 2001:db8::2 2001:db8::3 2001:db8::4 2001:db8::5 203.0.113.7")
		d.policy.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address[0] == '[' {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return d.Dial(ctx, network, address)
		}
		out := d.start(testURL, output.Options{})
		time.Sleep(4 * time.Second) // virtual time
		checkStatus(t, out, bridge.OutputActive, "")
	})
}
