package membership

import (
	"net/netip"
	"strings"
	"testing"
)

func TestSelectAddr(t *testing.T) {
	const private, public = "10.0.0.2", "203.0.113.2"
	source := func(to string) netip.Addr {
		first, _, _ := strings.Cut(to, ".")
		from, _ := netip.ParseAddr(map[string]string{"10": private, "127": "127.0.0.1", "192": public, "203": public}[first])
		return from
	}
	both := []netip.Addr{netip.MustParseAddr(public), netip.MustParseAddr(private)}
	for _, c := range []struct {
		seeds   string
		own     []netip.Addr
		want    string
		guessed bool
	}{
		{"10.0.0.1:1", both, private, false},
		{"127.0.1.1:1 172.16.0.1:1 203.0.113.1:1", both, public, false},
		{"10.0.0.1:1 203.0.113.2:1", both, public, false},
		{"127.0.1.1:1", both, private, true},
		{"", both[:1], public, true},
	} {
		if got, guessed, err := selectAddr(strings.Fields(c.seeds), source, c.own); err != nil || got.String() != c.want || guessed != c.guessed {
			t.Errorf("%+v: got %v, %v, %v", c, got, guessed, err)
		}
	}
	if _, _, err := selectAddr(nil, func(string) netip.Addr { return netip.Addr{} }, nil); err == nil || !strings.Contains(err.Error(), "cluster.advertise") {
		t.Errorf("without a network: %v", err)
	}
}
