package doctor

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	"dragoman/cmd/serve"
)

const (
	probePackets = 8                     // per probe; more than the stray packets expected in the same period
	probeWait    = time.Second           // how long to wait for the packets
	probePoll    = 10 * time.Millisecond // how often the packet counter is read
)

// checkMedia probes every advertised media address.
func checkMedia(ctx context.Context, r *serve.DryRun, arrived func() uint64) []Finding {
	const what = "media.advertise"
	var found []Finding
	silent := func(at netip.AddrPort, network, key, why string) {
		found = append(found, Finding{
			what, "fail", fmt.Sprintf("the advertised media address %s is not reachable over %s%s", at, network, why),
			fmt.Sprintf("correct media.advertise, or open port %d/%s in the firewall and router (%s)", at.Port(), network, key),
		})
	}
	var names []string
	for _, at := range r.UDP {
		if !probeUDP(ctx, at, arrived) {
			silent(at, "udp", "media.udp", "")
			continue
		}
		names = append(names, at.String())
	}
	for _, at := range r.TCP {
		if c, err := dial(ctx, "tcp", at.String()); err != nil {
			silent(at, "tcp", "media.tcp", ", the fallback for clients without UDP: "+err.Error())
		} else {
			c.Close()
		}
	}
	if len(names) > 0 {
		found = append(found, Finding{what, "ok", "packets sent to " + strings.Join(names, ", ") + " reach this node", ""})
	}
	return found
}

// probeUDP sends non-media packets to an address, and reports whether the node counted them.
func probeUDP(ctx context.Context, at netip.AddrPort, arrived func() uint64) bool {
	c, err := dial(ctx, "udp", at.String())
	if err != nil {
		return false
	}
	defer c.Close()
	before := arrived()
	nothing := []byte{0xff} // neither STUN nor DTLS nor RTP (RFC 7983)
	for range probePackets {
		if _, err := c.Write(nothing); err != nil {
			return false
		}
	}
	tick := time.NewTicker(probePoll)
	defer tick.Stop()
	for end := time.After(probeWait); ; {
		if arrived() >= before+probePackets {
			return true
		}
		select {
		case <-tick.C:
		case <-end:
			return arrived() >= before+probePackets
		case <-ctx.Done():
			return false
		}
	}
}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, network, address)
}

// checkTURN probes every advertised TURN address.
func checkTURN(ctx context.Context, r *serve.DryRun) (found []Finding) {
	for _, at := range r.TURN {
		if err := probeTURN(ctx, at); err != nil {
			found = append(found, Finding{
				at.Key, "fail", fmt.Sprintf("TURN does not answer at the advertised address %s over %s: %s", at.Address, at.Transport, err),
				"open the port in the firewall and router, or correct media.turn.host",
			})
			continue
		}
		found = append(found, Finding{at.Key, "ok", "TURN answers at " + at.Address, ""})
	}
	return found
}

// probeTURN sends a STUN binding request (RFC 8489), which a TURN server answers without authentication.
func probeTURN(ctx context.Context, at serve.TURNListener) error {
	network := at.Transport
	if network == "tls" {
		network = "tcp"
	}
	c, err := dial(ctx, network, at.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	if at.Transport == "tls" {
		host, _, _ := net.SplitHostPort(at.Address)
		c = tls.Client(c, &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12})
	}
	const header = 20
	request := append([]byte{0, 1, 0, 0, 0x21, 0x12, 0xa4, 0x42}, rand.Text()[:12]...)
	answer := make([]byte, 1500)
	tries := 1 // a TLS handshake cannot continue after a timeout
	if network == "udp" {
		tries = 3 // a packet may be lost
	}
	for range tries {
		if err = c.SetDeadline(time.Now().Add(probeTimeout / time.Duration(tries))); err != nil {
			return err
		}
		if _, err = c.Write(request); err == nil {
			_, err = io.ReadAtLeast(c, answer, header)
		}
		if err == nil {
			break
		}
	}
	if err == nil && string(answer[8:header]) != string(request[8:]) {
		err = errors.New("the response is not from a STUN server")
	}
	return err
}
