package transport

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol/alert"

	"dragoman/media/srtp"
)

// dtlsRetry is the initial retransmission interval of the handshake.
const dtlsRetry = 200 * time.Millisecond

// handshake runs the DTLS handshake and installs the SRTP keys in the link.
func (t *Transport) handshake(a *association, r Remote) error {
	conn, err := a.handshake(t.ctx, func(over net.PacketConn) (*dtls.Conn, error) { return t.dial(over, r) })
	if err != nil {
		return handshakeError(err)
	}
	send, receive, err := deriveSRTP(conn, r.DTLSClient)
	if err != nil {
		return err
	}
	if t.cfg.MaxSSRCs > 0 {
		receive.Allow(t.cfg.MaxSSRCs)
	}
	t.cfg.Link.Start(send, receive)
	t.updateState(func() {})
	close(t.secured)
	a.suspend(!r.DTLSClient)
	return nil
}

// ErrHandshake is wrapped by the error of a failed DTLS handshake.
var ErrHandshake = errors.New("DTLS handshake failed")

// handshakeError wraps an error of Pion's handshake, and explains a version mismatch. Pion exports neither its own
// error for that nor the type of a received alert, so only the text identifies them.
func handshakeError(err error) error {
	if text := err.Error(); strings.Contains(text, "unsupported protocol version") || strings.Contains(text, alert.ProtocolVersion.String()) {
		return fmt.Errorf("%w: the client does not use DTLS 1.2, and DTLS 1.0 is not supported; update its WebRTC library", ErrHandshake)
	}
	return fmt.Errorf("%w: %w", ErrHandshake, err)
}

// dial creates the local DTLS client or server.
func (t *Transport) dial(over net.PacketConn, r Remote) (*dtls.Conn, error) {
	both := []dtls.Option{
		dtls.WithCertificates(t.cfg.Identity.cert),
		dtls.WithInsecureSkipVerify(true), dtls.WithVerifyPeerCertificate(r.Fingerprint.verify), // certificates are self-signed
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AEAD_AES_256_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80),
		dtls.WithLoggerFactory(t.cfg.Log), dtls.WithFlightInterval(dtlsRetry),
	}
	if r.DTLSClient {
		var all []dtls.ClientOption
		for _, o := range both {
			all = append(all, o)
		}
		return dtls.ClientWithOptions(over, otherEnd, all...)
	}
	// ICE has verified the address, so the cookie exchange is skipped.
	all := []dtls.ServerOption{dtls.WithClientAuth(dtls.RequireAnyClientCert), dtls.WithInsecureSkipVerifyHello(true)}
	for _, o := range both {
		all = append(all, o)
	}
	return dtls.ServerWithOptions(over, otherEnd, all...)
}

// deriveSRTP creates the SRTP sender and receiver from a finished handshake (RFC 5764, 4.2).
func deriveSRTP(conn *dtls.Conn, client bool) (*srtp.Sender, *srtp.Receiver, error) {
	state, done := conn.ConnectionState()
	chosen, agreed := conn.SelectedSRTPProtectionProfile()
	if !done || !agreed {
		return nil, nil, srtp.ErrProfile
	}
	profile := srtp.Profile(chosen)
	raw, err := state.ExportKeyingMaterial(srtp.Exporter, nil, profile.Exported())
	if err != nil {
		return nil, nil, err
	}
	ours, theirs, err := profile.Split(raw)
	if err != nil {
		return nil, nil, err
	}
	if !client {
		ours, theirs = theirs, ours
	}
	send, err := srtp.NewSender(profile, ours)
	if err != nil {
		return nil, nil, err
	}
	receive, err := srtp.NewReceiver(profile, theirs)
	return send, receive, err
}
