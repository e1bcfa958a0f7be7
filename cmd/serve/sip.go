package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"dragoman/bridge/gate"
	"dragoman/cluster"
	"dragoman/cmd/serve/listen"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/locate"
)

// startSIP opens the SIP ports. The calls end before the rooms, so that their trunks receive a BYE.
func startSIP(ctx context.Context, s *Server) error {
	if !s.cfg.SIP.Enabled() {
		return nil
	}
	c, err := sipConfig(s)
	if err != nil {
		return err
	}
	err = listenSIP(ctx, s.network, s.cfg.SIP, &c)
	if s.cfg.Dev && s.cfg.SIP.Listen == config.DevSIPListen && errors.Is(err, syscall.EADDRINUSE) { // by a softphone, for example
		s.log.Warn("dial-in is off: the SIP port is in use; choose another with --sip-listen", "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	server, err := sip.Start(c, dialects.Env{
		Host: s.mounted.host, Gate: s.auth.gate, Store: s.db, Revocations: s.db.revoked, IDs: dialects.NewIDs(s.key), Log: s.log.With("dialect", sip.Name),
		Refusals: &gate.LogLimiter{}, Catalog: s.catalog,
	})
	if err != nil {
		return err
	}
	s.life.onStop(func(context.Context) error { return server.Close() })
	s.ports.update(func(p *Ports) {
		if c.TCP != nil {
			p.SIP = c.TCP.Addr().String()
		}
		if c.TLS != nil {
			p.SIPTLS = c.TLS.Addr().String()
		}
	})
	export(s.metrics, sipMetrics(), server.Stats)
	return nil
}

func sipConfig(s *Server) (sip.Config, error) {
	in := s.cfg.SIP
	c := sip.Config{
		Draining: s.drainer.refusesCalls, Locate: locate.Resolver{DNS: net.DefaultResolver}.Locate, Dial: sip.Dial,
		CheckGrant: s.access.CheckGrant,
		OnRefusal:  func(remote netip.Addr, reason string) { s.taps.Failed(sip.Name, remote, "", "", reason) },
		TLSName:    in.TLSName, Prompts: in.Prompts, StartMuted: in.StartMuted, ShowNumbers: in.ShowNumbers,
		MaxCalls: in.MaxCalls, MaxDuration: in.MaxDuration, RTPTimeout: in.RTPTimeout, RTPAddress: SIPInterface(in),
	}
	if d := s.mounted.liveKitDialect(); d != nil {
		c.InRuleScope = d.InScope
	}
	c.FirstPort, c.LastPort, _ = in.PortRange() // validated
	public, _ := netip.ParseAddr(in.Address)    // invalid if it is empty
	c.Address = func(trunk netip.Addr) netip.Addr {
		if fixed := cmp.Or(public, c.RTPAddress); fixed.IsValid() {
			return fixed
		}
		return chooseAddress(slices.SortedFunc(maps.Keys(s.engine.AdvertisedAddrs()), netip.AddrPort.Compare), trunk)
	}
	c.Advertises = func(local netip.Addr) bool {
		isLocal := func(at netip.AddrPort) bool { return at.Addr().Unmap() == local }
		return !public.IsValid() && slices.ContainsFunc(slices.Collect(maps.Keys(s.engine.AdvertisedAddrs())), isLocal)
	}
	if s.tls.config != nil {
		c.TLSConfig = s.tls.config.Clone()
		c.TLSConfig.NextProtos = nil
	}
	if s.cfg.Dev && len(in.Trunks) == 0 {
		in.Trunks = []config.SIPTrunk{{Name: "loopback", Addresses: []string{"127.0.0.0/8", "::1"}}}
	}
	for _, t := range in.Trunks {
		networks, err := config.ParseNetworks(t.Addresses)
		media, errMedia := config.ParseNetworks(t.MediaAddresses)
		if err := cmp.Or(err, errMedia); err != nil {
			return c, err
		}
		c.Trunks = append(c.Trunks, sip.Trunk{
			Name: t.Name, Networks: networks, Media: media, Username: t.Username, Password: t.Password, RequireSRTP: t.RequireSRTP,
			SharedNumbers: t.SharedNumbers, Register: sip.Registration(t.Register),
		})
	}
	return c, nil
}

// SIPInterface returns the address to which the SIP and RTP ports are bound. It is invalid for all interfaces.
func SIPInterface(c config.SIP) netip.Addr {
	at, err := netip.ParseAddrPort(cmp.Or(c.Listen, c.TLSListen))
	if err != nil || at.Addr().IsUnspecified() {
		return netip.Addr{}
	}
	return at.Addr()
}

// chooseAddress returns the first advertised address that is most like a trunk's: of the same family, and loopback or
// private if the trunk is.
func chooseAddress(advertised []netip.AddrPort, trunk netip.Addr) (best netip.Addr) {
	bestScore := -1
	for _, at := range advertised {
		a, score := at.Addr().Unmap(), 0
		for _, same := range []bool{a.Is4() == trunk.Is4(), a.IsLoopback() == trunk.IsLoopback(), a.IsPrivate() == trunk.IsPrivate()} {
			if score *= 2; same {
				score++
			}
		}
		if score > bestScore {
			best, bestScore = a, score
		}
	}
	return best
}

// listenSIP opens the sockets of c. On error, none stays open.
func listenSIP(ctx context.Context, network cluster.Network, in config.SIP, c *sip.Config) (err error) {
	if in.TLSListen != "" {
		if c.TLS, err = network.ListenTCP(ctx, in.TLSListen); err != nil {
			return listen.WithPortAdvice(fmt.Errorf("sip.tls_listen: %w", err), "sip.tls_listen")
		}
	}
	if in.Listen == "" {
		return nil
	}
	const attempts = 10 // with port 0, the port that TCP gets may be in use for UDP
	for range attempts {
		if c.TCP, err = network.ListenTCP(ctx, in.Listen); err != nil {
			break
		}
		if network.IsSimulated() {
			return nil
		}
		at, _ := netip.ParseAddrPort(c.TCP.Addr().String()) // a TCP address is valid
		if c.UDP, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(at)); err == nil {
			return nil
		}
		_ = c.TCP.Close() // the first error is more useful
	}
	if c.TLS != nil {
		_ = c.TLS.Close()
	}
	return listen.WithPortAdvice(fmt.Errorf("sip.listen: %w", err), "sip.listen")
}

// CheckSIPPrompts returns an error if a directory of prompts is unusable.
func CheckSIPPrompts(dir string) error {
	_, err := sip.LoadPrompts(nil, dir)
	return err
}

func sipMetrics() []metric[sip.Stats] {
	type r = sip.Stats
	return []metric[r]{
		newMetric(gauge, "sip_calls", "Telephone calls on this node.", func(s r) int64 { return s.Calls }),
		newMetric(gauge, "sip_registrations", "Trunks at which this node is registered.", func(s r) int64 { return s.Registered }),
		newMetric(counter, "sip_answered_total", "Telephone calls answered.", func(s r) uint64 { return s.Answered }),
		newMetric(counter, "sip_joined_total", "Telephone calls that joined a room.", func(s r) uint64 { return s.Joined }),
		newMetric(counter, "sip_forbidden_total", "SIP requests and connections that belong to no trunk.", func(s r) uint64 { return s.Forbidden }),
		newMetric(counter, "sip_limited_total", "Calls and requests refused or ended by sip.max_calls, sip.max_duration or the login rate limit.", func(s r) uint64 { return s.Limited }),
		newMetric(counter, "sip_wrong_pins_total", "Wrong dial-in IDs and PINs.", func(s r) uint64 { return s.WrongPINs }),
		newMetric(counter, "sip_malformed_total", "Malformed SIP messages and SDP offers.", func(s r) uint64 { return s.Junk }),
	}
}
