package media

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
)

// Config configures the media engine's sockets and the addresses that clients use.
type Config struct {
	// UDP is the address, IP:PORT, on which all peer connections share one UDP port. Without an IP address it
	// listens on all interfaces. Port 0 picks a free port.
	UDP string `mapstructure:"udp"`
	// TCP is the address for ICE-TCP (RFC 6544), in the same form as udp. Empty disables ICE-TCP.
	TCP string `mapstructure:"tcp"`
	// Advertise lists the addresses sent to clients in place of the host's own, as needed behind NAT. An entry is
	// an IP address or a host name, with :PORT if the port is mapped too; append /LOCAL_IP to map only one local
	// address. Host names are resolved every 10 s. The entries apply to UDP and TCP. An address family without an entry
	// keeps the host's own addresses.
	Advertise []string `mapstructure:"advertise"`
	// ICELite leaves the connectivity checks to the clients (RFC 8445, 2.5). Use it only if all clients can reach
	// the server directly.
	ICELite bool `mapstructure:"ice_lite"`
	// MaxBitrate is the video bitrate limit, in bit/s, for peer connections that set no limit of their own.
	MaxBitrate int `mapstructure:"max_bitrate"`
	// MaxDownlink is the bitrate, in bit/s, that an Ahoy, NkMEDIA or Spreed client should receive at most, because
	// these clients receive every camera. Publishers are asked for less, or a lower layer is sent; no video is paused.
	// 0: no limit.
	MaxDownlink int `mapstructure:"max_downlink"`
	// MaxSpeakers is the number of a room's microphones that are forwarded at a time. If more are open, the loudest
	// are chosen. Screen audio and clients that send no audio levels are always forwarded. 0: no limit.
	MaxSpeakers int `mapstructure:"max_speakers"`
	// Loopback offers loopback addresses as ICE candidates too. They are always offered if udp is a loopback
	// address.
	Loopback bool `mapstructure:"loopback"`
	// Engine selects the packet I/O: "auto" uses batched system calls where available (Linux); "portable" uses one
	// call per packet.
	Engine string `mapstructure:"engine"`
	TURN   TURN   `mapstructure:"turn"`

	// Log is the engine's logger; nil discards the log.
	Log *slog.Logger `mapstructure:"-"`
	// Lookup resolves the host names in Advertise; nil uses the system's resolver.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error) `mapstructure:"-"`
	// OnHandshakeFailure is called when a client's DTLS handshake has failed, before its peer reports the failure.
	// It must neither block nor call the engine. It may be nil.
	OnHandshakeFailure func(room bridge.RoomID, owner bridge.ParticipantID, reason string) `mapstructure:"-"`
}

// TURN configures the built-in TURN server (RFC 8656), for clients that can reach neither the UDP nor the TCP
// media port. It relays only to this node's media port.
type TURN struct {
	// UDP is the listen address for TURN over UDP. Empty disables it.
	UDP string `mapstructure:"udp"`
	// TCP is the listen address for TURN over TCP. Empty disables it.
	TCP string `mapstructure:"tcp"`
	// TLS is the listen address for TURN over TLS. Empty disables it.
	TLS string `mapstructure:"tls"`
	// UDPPort is the port of udp as sent to clients, if a router or proxy maps it. 0: the listener's port.
	UDPPort int `mapstructure:"udp_port"`
	// TCPPort is the port of tcp as sent to clients. 0: the listener's port.
	TCPPort int `mapstructure:"tcp_port"`
	// TLSPort is the port of tls as sent to clients. 0: the listener's port.
	TLSPort int `mapstructure:"tls_port"`
	// CertFile is the PEM certificate chain for TURN over TLS, needed if a reverse proxy terminates HTTPS. It is
	// reloaded when the file changes. Empty uses the certificate of the tls section.
	CertFile string `mapstructure:"cert_file"`
	// KeyFile is the PEM private key for cert_file.
	KeyFile string `mapstructure:"key_file"`
	// Host is the TURN server's host name or IP address as sent to clients. Empty uses the host of
	// load.node_url in a cluster, else of http.public_url, else the first entry of media.advertise, else the listen
	// address. A LOCAL_IP of media.advertise is replaced by its public address.
	Host string `mapstructure:"host"`
	// Secret is the key from which TURN credentials are derived. Nodes with the same secret accept each other's
	// credentials. Empty generates a random secret at each start.
	Secret bridge.Secret `mapstructure:"secret"`
	// Life is how long TURN credentials are valid.
	Life time.Duration `mapstructure:"life"`
	// Allocations is the maximum number of concurrent TURN allocations.
	Allocations int `mapstructure:"allocations"`
}

// On reports whether the TURN server has a listener of its own.
func (t TURN) On() bool { return t.UDP != "" || t.TCP != "" || t.TLS != "" }

// Default returns the configuration of a development machine.
func Default() Config {
	return Config{
		UDP: "127.0.0.1:7000", TCP: "127.0.0.1:7000", MaxBitrate: 2_500_000, MaxDownlink: 10_000_000, MaxSpeakers: 8, Engine: "auto",
		TURN: TURN{Life: 12 * time.Hour, Allocations: 16384},
	}
}

// lowestBitrate is the lowest valid MaxBitrate, in bit/s.
const lowestBitrate = 30_000

// highestSpeakers is the highest valid MaxSpeakers. Each audio packet is compared with that many voices.
const highestSpeakers = 256

// Validate returns all errors in the configuration.
func (c Config) Validate() error {
	var errs []error
	for key, addr := range map[string]string{
		"udp": c.UDP, "tcp": c.TCP, "turn.udp": c.TURN.UDP, "turn.tcp": c.TURN.TCP, "turn.tls": c.TURN.TLS,
	} {
		if addr == "" && key != "udp" {
			continue
		}
		host, port, err := net.SplitHostPort(addr)
		if err == nil && host != "" {
			_, err = netip.ParseAddr(host)
		}
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %q is not an address and port; expected IP:PORT or :PORT", key, addr))
		}
	}
	if _, err := parseAdvertise(c.Advertise); err != nil {
		errs = append(errs, err)
	}
	errs = append(errs, c.TURN.check()...)
	if c.MaxBitrate != 0 && c.MaxBitrate < lowestBitrate {
		errs = append(errs, fmt.Errorf("max_bitrate: %d bit/s is too low for video; the minimum is 30000", c.MaxBitrate))
	}
	if c.MaxDownlink != 0 && c.MaxDownlink < lowestBitrate {
		errs = append(errs, fmt.Errorf("max_downlink: %d bit/s is too low for video; expected at least 30000, or 0 for no limit", c.MaxDownlink))
	}
	if uint(c.MaxSpeakers) > highestSpeakers {
		errs = append(errs, fmt.Errorf("max_speakers: %d is out of range; expected 1 to %d, or 0 for no limit", c.MaxSpeakers, highestSpeakers))
	}
	if !slices.Contains([]string{"", "auto", "portable"}, c.Engine) {
		errs = append(errs, fmt.Errorf("engine: invalid value %q; expected auto or portable", c.Engine))
	}
	return errors.Join(errs...)
}

func (t TURN) check() (errs []error) {
	if t.Life < 0 || t.Allocations < 0 {
		errs = append(errs, errors.New("turn: life and allocations must not be negative"))
	}
	if max(uint(t.UDPPort), uint(t.TCPPort), uint(t.TLSPort)) > 65535 {
		errs = append(errs, errors.New("turn: udp_port, tcp_port and tls_port must be between 0 and 65535"))
	}
	return errs
}
