package serve

import (
	"context"
	"slices"
	"strings"
	"sync"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects/admin"
)

// currentConfig returns the configuration in effect, including reloaded values. Keys that need a restart have the
// same values as in e.cfg.
func (e *env) currentConfig() *config.Config { return e.live.Load() }

// reloader holds Options.Read and Options.Tune.
type reloader struct {
	mu   sync.Mutex // held during Reload
	read func() (config.Config, error)
	tune func(config.Config)
}

// A reloadable is a part of the configuration that can change at run time.
type reloadable struct {
	key   string                                                                                     // a key, or a prefix that ends in "."
	copy  func(to, from *config.Config)                                                              // copies the part from the new configuration
	apply func(context.Context, *Server, *config.Config, *config.Config) (later []string, err error) // gets the old and new configuration; nil if users of the part call currentConfig
}

// reloadables lists all such parts. Certificates and user files are reloaded when they change, and the cluster's
// key file by Reload; none of these changes a configuration key.
func reloadables() []reloadable {
	tune := func(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
		if s.reloader.tune != nil {
			s.reloader.tune(*is)
		}
		return nil, nil
	}
	return []reloadable{
		{"log.level", func(to, from *config.Config) { to.Log.Level = from.Log.Level }, tune},
		{"log.parts", func(to, from *config.Config) { to.Log.Parts = from.Log.Parts }, tune},
		{"runtime.", func(to, from *config.Config) { to.Runtime = from.Runtime }, tune},
		{"media.advertise", func(to, from *config.Config) { to.Media.Advertise = from.Media.Advertise }, applyAdvertise},
		{"store.url", copyStoreLogin, applyStoreLogin},
		{"drain.", func(to, from *config.Config) { to.Drain = from.Drain }, nil},
		{"retention.", func(to, from *config.Config) { to.Retention = from.Retention }, nil},
		{"history.", func(to, from *config.Config) { to.History = from.History }, nil},
		{"limits.", func(to, from *config.Config) { to.Limits = from.Limits }, applyLimits},
		{"budget.", func(to, from *config.Config) { to.Budget = from.Budget }, nil},
		{"load.", func(to, from *config.Config) { to.Load = from.Load }, nil},
		{"brake.", func(to, from *config.Config) { to.Brake = from.Brake }, applyLoginLimits},
		{"admin.keys", func(to, from *config.Config) { to.Admin.Keys = from.Admin.Keys }, applyAdminKeys},
		{liveKitKeys, copyLiveKitKeys, applyLiveKitKeys},
		{"livekit", func(to, from *config.Config) { to.LiveKit = from.LiveKit }, applyLiveKit},
		{"rooms", func(to, from *config.Config) { to.Rooms = from.Rooms }, nil}, // Reload calls applyRooms, which has its own report
	}
}

// Reload reads the configuration and the cluster's key file again, and applies the keys that can change at run
// time. An invalid configuration changes nothing.
func (s *Server) Reload(ctx context.Context) (admin.Reloaded, error) {
	if !s.life.waitForStart() {
		return admin.Reloaded{}, bridge.Errorf(bridge.Unavailable, "cannot reload the configuration: the server has not started")
	}
	s.reloader.mu.Lock()
	defer s.reloader.mu.Unlock()
	out := admin.Reloaded{Taken: []string{}, Restart: []string{}, Rooms: []admin.RoomChange{}}
	if s.reloader.read == nil {
		err := s.reloadKeys(&out)
		return out, err
	}
	read, err := s.reloader.read()
	if err != nil {
		return out, &bridge.Error{Code: bridge.BadRequest, Msg: "invalid configuration; keeping the previous one: " + err.Error(), Err: err}
	}
	if err := s.reloadKeys(&out); err != nil {
		return out, err
	}
	defer s.updateDigests()
	was := s.currentConfig()
	is := *was
	changed := s.mounted.withChangedSecrets(config.Changes(was, &read), &read)
	for _, r := range reloadables() {
		keys := r.matchingKeys(changed)
		if len(keys) == 0 {
			continue
		}
		r.copy(&is, &read)
		next := is
		s.live.Store(&next)
		var later []string
		if r.apply != nil {
			if later, err = r.apply(ctx, s, was, &next); err != nil {
				return out, err
			}
		}
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(later, key) })
		out.Taken, out.Restart = append(out.Taken, keys...), append(out.Restart, later...)
	}
	if slices.Contains(changed, "rooms") {
		if err := applyRooms(ctx, s, was, &is, &out); err != nil {
			return out, err
		}
	}
	for _, key := range changed {
		if !isReloadable(key) && !s.isRetiredKey(key, &read) {
			out.Restart = append(out.Restart, key)
		}
	}
	s.log.Info("configuration reloaded", "taken", strings.Join(out.Taken, ", "), "restart", strings.Join(out.Restart, ", "))
	return out, nil
}

// reloadKeys reloads a cluster's key file and link certificate, and adds the key file to out if its keys have changed.
func (s *Server) reloadKeys(out *admin.Reloaded) error {
	if s.node == nil {
		return nil
	}
	was := s.node.KeyIDs()
	err := s.node.Rekey()
	if !slices.Equal(was, s.node.KeyIDs()) {
		out.Taken = append(out.Taken, "cluster.key_file")
	}
	return err
}

// matchingKeys returns the changed keys that belong to the part.
func (r reloadable) matchingKeys(changed []string) (keys []string) {
	for _, key := range changed {
		if key == r.key || strings.HasSuffix(r.key, ".") && strings.HasPrefix(key, r.key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func isReloadable(key string) bool {
	for _, r := range reloadables() {
		if len(r.matchingKeys([]string{key})) > 0 {
			return true
		}
	}
	return false
}

// applyLimits applies the room limits immediately. The other limits apply to new connections.
func applyLimits(_ context.Context, s *Server, was, is *config.Config) ([]string, error) {
	s.rooms.Limit(is.Limits.Rooms, is.Limits.UnusedRooms)
	s.rooms.LimitPeers(is.Limits.PeerConnections)
	s.turn.limitSessions(is)
	s.rooms.LimitCameras(is.Limits.LiveCameras)
	s.rooms.LimitGroups(is.Limits.BreakoutRooms)
	if was.Limits.Connections != is.Limits.Connections {
		s.slots.Set(is.Limits.Connections)
	}
	return nil, nil
}

func applyLoginLimits(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
	if s.auth.limiter != nil {
		s.auth.limiter.Configure(gate.LoginLimiterConfig(is.Brake))
	}
	return nil, nil
}

func applyAdminKeys(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
	keys, err := adminKeys(is.Admin.Keys)
	if err == nil {
		s.admin.SetKeys(keys)
	}
	return nil, err
}

// applyLiveKit restarts the federation with the new servers. Imported participants leave the local rooms briefly
// and rejoin.
func applyLiveKit(_ context.Context, s *Server, _, _ *config.Config) ([]string, error) {
	return nil, s.federation.restart()
}
