package main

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
	calls = 8                     // packets of a call: more than strangers send in the same moment
	heard = time.Second           // in which they arrive, or never
	peek  = 10 * time.Millisecond // how often it is looked whether they have
)

// checkMedia calls every address that clients are told for media.
func checkMedia(ctx context.Context, r *serve.DryRun, arrived func() uint64) []finding {
	const what = "media.advertise"
	var found []finding
	silent := func(at netip.AddrPort, network, key, why string) {
		found = append(found, finding{
			what, "fail", fmt.Sprintf("nothing that is sent to %s by %s arrives here, and clients are told to send sound and pictures there%s", at, network, why),
			fmt.Sprintf("correct media.advertise, or have firewall and router let port %d/%s through (%s)", at.Port(), network, key),
		})
	}
	var names []string
	for _, at := range r.UDP {
		if !calledBack(ctx, at, arrived) {
			silent(at, "udp", "media.udp", "")
			continue
		}
		names = append(names, at.String())
	}
	for _, at := range r.TCP {
		if c, err := dial(ctx, "tcp", at.String()); err != nil {
			silent(at, "tcp", "media.tcp", " where UDP is blocked: "+err.Error())
		} else {
			c.Close()
		}
	}
	if len(names) > 0 {
		found = append(found, finding{what, "ok", "what is sent to " + strings.Join(names, ", ") + " arrives here", ""})
	}
	return found
}

// calledBack sends packets that are no media to an address, and looks whether the node has
// counted them.
func calledBack(ctx context.Context, at netip.AddrPort, arrived func() uint64) bool {
	c, err := dial(ctx, "udp", at.String())
	if err != nil {
		return false
	}
	defer c.Close()
	before := arrived()
	nothing := []byte{0xff} // neither STUN nor DTLS nor RTP (RFC 7983)
	for range calls {
		if _, err := c.Write(nothing); err != nil {
			return false
		}
	}
	tick := time.NewTicker(peek)
	defer tick.Stop()
	for end := time.After(heard); ; {
		if arrived() >= before+calls {
			return true
		}
		select {
		case <-tick.C:
		case <-end:
			return arrived() >= before+calls
		case <-ctx.Done():
			return false
		}
	}
}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: asking}).DialContext(ctx, network, address)
}

// checkTURN asks the TURN server at every address that clients are told.
func checkTURN(ctx context.Context, r *serve.DryRun) (found []finding) {
	for _, at := range r.TURN {
		if err := bound(ctx, at); err != nil {
			found = append(found, finding{
				at.Key, "fail", fmt.Sprintf("TURN does not answer at %s by %s, which clients are told: %s", at.Address, at.Transport, err),
				"have firewall and router let the port through, or correct media.turn.host",
			})
			continue
		}
		found = append(found, finding{at.Key, "ok", "TURN answers at " + at.Address, ""})
	}
	return found
}

// bound asks a TURN server how it sees us (RFC 8489, a binding request), which it answers to
// anybody.
func bound(ctx context.Context, at serve.TURNListener) error {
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
	tries := 1 // a handshake that has timed out cannot go on
	if network == "udp" {
		tries = 3 // a packet may be lost
	}
	for range tries {
		if err = c.SetDeadline(time.Now().Add(asking / time.Duration(tries))); err != nil {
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
		err = errors.New("another program answers")
	}
	return err
}
