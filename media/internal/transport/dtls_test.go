package transport

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/pion/logging"
	"github.com/pion/transport/v5/dpipe"
)

// oldRecord returns a DTLS 1.0 record with the sequence number 0.
func oldRecord(contentType byte, body ...byte) []byte {
	return append([]byte{contentType, 0xfe, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, byte(len(body))}, body...)
}

// oldHello returns a ClientHello (1) or ServerHello (2) of DTLS 1.0 without a session ID.
func oldHello(kind byte, afterSessionID ...byte) []byte {
	body := slices.Concat([]byte{0xfe, 0xff}, make([]byte, 32+1), afterSessionID)
	n := byte(len(body))
	return oldRecord(22, append([]byte{kind, 0, 0, n, 0, 0, 0, 0, 0, 0, 0, n}, body...)...)
}

func TestDTLS10IsNamed(t *testing.T) {
	identity, err := NewIdentity()
	must(t, err)
	for name, c := range map[string]struct {
		client bool // the local end is the DTLS client
		record []byte
	}{
		"ClientHello": {false, oldHello(1, 0, 0, 2, 0xc0, 0x14, 1, 0, 0, 0)},
		"alert":       {true, oldRecord(21, 2, 70)},
		"ServerHello": {true, oldHello(2, 0xc0, 0x14, 0, 0, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			local, remote := dpipe.Pipe()
			defer remote.Close()
			tr := &Transport{ctx: t.Context(), cfg: Config{Identity: identity, Log: &logging.DefaultLoggerFactory{}}}
			a := newAssociation(local, tr.cfg.Log)
			a.handleRecord(c.record)
			err := tr.handshake(a, Remote{DTLSClient: c.client})
			_ = a.conn.Close()
			if !errors.Is(err, ErrHandshake) || !strings.Contains(err.Error(), "DTLS 1.0 is not supported") {
				t.Errorf("got %v, want an error that names DTLS 1.0", err)
			}
		})
	}
}
