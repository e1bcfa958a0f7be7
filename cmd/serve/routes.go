package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/lobby"
)

// listen opens the shared listener, the dialects' own listeners and the admin listener. The admin listener opens
// last, so that a response from it means that the others are open.
func (s *Server) listen(ctx context.Context) error {
	s.slots.set(s.cfg.Limits.Connections)
	var bindings []binding
	public := func(name, key, address string, h http.Handler) error {
		b, err := s.publicBinding(name, key, address, h)
		b.slots = &s.slots
		bindings = append(bindings, b)
		return err
	}
	if err := public("http", "http.listen", s.cfg.HTTP.Listen, s.sharedHandler()); err != nil {
		return err
	}
	for i, e := range s.entries {
		if d := s.settings[i]; d.Listen != "" {
			if err := public(d.Name, "dialects."+d.Name+".listen", d.Listen, s.router.Only(e.New().Name())); err != nil {
				return err
			}
		}
	}
	for _, p := range s.raw {
		if err := s.listenRaw(ctx, p); err != nil {
			return err
		}
	}
	page, err := s.adminPage()
	if err != nil {
		return err
	}
	if at := s.cfg.TLS.ACME.HTTPListen; s.acme != nil && at != "" {
		bindings = append(bindings, binding{name: "acme", key: "tls.acme.http_listen", address: at, handler: s.acme.httpHandler(), slots: &s.slots})
	}
	bindings = append(bindings, binding{name: "admin", key: "admin.listen", address: s.cfg.Admin.Listen, handler: page, tls: bindings[0].tls, allowPlain: true})
	for _, b := range bindings {
		l, err := listen(ctx, s.base, b, s.cfg.HTTP, s.log)
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.listeners = append(s.listeners, l)
		s.mu.Unlock()
	}
	if s.acme != nil {
		return s.acme.start()
	}
	return nil
}

// publicBinding returns the binding of a client listener, with TLS and reverse proxy support.
func (s *Server) publicBinding(name, key, address string, h http.Handler) (binding, error) {
	keys, err := s.tlsConfig()
	if err != nil {
		return binding{}, err
	}
	trusted, err := s.cfg.HTTP.Proxies()
	b := binding{name: name, key: key, address: address, handler: withProxyHeaders(trusted, s.cfg.HTTP.ProxyHeader, h), tls: keys}
	if s.cfg.HTTP.ProxyProtocol {
		b.proxyProtocolPeers = trusted
	}
	return b, err
}

// adminKeys converts the configured keys to the admin API's form.
func adminKeys(configured []config.AdminKey) (keys []admin.Key, err error) {
	for _, k := range configured {
		key := admin.Key{Name: k.Name, ReadOnly: k.ReadOnly, Hash: sha256.Sum256([]byte(k.Key))}
		if k.Hash != "" {
			if _, err := hex.Decode(key.Hash[:], []byte(k.Hash)); err != nil {
				return nil, err
			}
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func (s *Server) adminPage() (http.Handler, error) {
	keys, err := adminKeys(s.currentConfig().Admin.Keys)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	c := admin.Config{
		Keys: keys, Open: s.cfg.Dev, Local: s.rooms, Ready: s.checkReady, Started: s.up.Load,
		Metrics: s.metricsHandler(), Version: s.version, Traffic: s.traffic, Unreached: s.unreachedParticipants, Drain: s.drainNode, Reload: s.Reload, Peerings: s.peerings(),
		RoundTrips: s.roundTrips, Failures: s.taps.Failures, Taps: s.taps, Revoke: s.revoked.Revoke,
		Ways: func(room bridge.RoomID) []admin.Way {
			var out []admin.Way
			for _, w := range s.joinMethods(nil, room) {
				out = append(out, admin.Way(w))
			}
			return out
		},
	}
	if s.cfg.Cluster.Enabled() {
		c.Nodes = s.listNodes
	}
	d := admin.New(c)
	s.admin.Store(d)
	return mux, d.Mount(mux, dialects.Env{Host: s.allRooms, Store: s.stored, Log: s.log.With("dialect", d.Name())})
}

// traffic returns the receive statistics of each publication on this node.
func (s *Server) traffic() []admin.Traffic {
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	if engine == nil {
		return nil
	}
	var all []admin.Traffic
	for _, p := range engine.PeerStats() {
		for _, in := range p.Receives {
			if in.Publication.IsZero() {
				continue
			}
			t := admin.Traffic{Stream: in.Publication.String(), Track: tracks[in.Track], Layers: []admin.LayerTraffic{}}
			for _, l := range in.Layers {
				t.Layers = append(t.Layers, admin.LayerTraffic{
					RID: l.RID, Width: l.Width, Height: l.Height, Packets: l.Packets, Bytes: l.Bytes, Lost: l.Lost,
				})
			}
			all = append(all, t)
		}
	}
	return all
}

// unreachedParticipants returns the IDs of the participants whose media connection to this node could not be
// established.
func (s *Server) unreachedParticipants() (ids []string) {
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	if engine == nil {
		return nil
	}
	for _, p := range engine.PeerStats() {
		if p.Unreached && !slices.Contains(ids, p.Owner.String()) {
			ids = append(ids, p.Owner.String())
		}
	}
	return ids
}

var tracks = map[bridge.Track]string{bridge.Audio: "audio", bridge.Video: "video"}

// checkReady returns the reason why the server should not get new clients, or nil.
func (s *Server) checkReady() error {
	switch {
	case s.draining.Load():
		return bridge.Errorf(bridge.Unavailable, "draining")
	case !s.up.Load():
		return bridge.Errorf(bridge.Unavailable, "starting")
	}
	return s.health.state()
}

// lobbyHandler returns the handler for the requests to the shared listener that match no dialect.
func (s *Server) lobbyHandler() (http.Handler, error) {
	if !s.cfg.Lobby.Enabled {
		return http.NotFoundHandler(), nil
	}
	c := lobby.Config{
		Version: s.version, Dev: s.cfg.Dev,
		Dialects: func() []lobby.Dialect {
			var out []lobby.Dialect
			for i, e := range s.entries {
				out = append(out, lobby.Dialect{Name: s.settings[i].Name, Title: e.Title, Path: s.settings[i].RoutePrefix()})
			}
			return out
		},
		Ways: func(r *http.Request, room bridge.RoomID) []lobby.Way {
			return s.joinMethods(r, room)
		},
	}
	if s.cfg.Lobby.Rooms {
		c.Rooms = func(ctx context.Context) ([]bridge.Info, error) { return s.allRooms.List(ctx) }
	}
	return lobby.New(c)
}
