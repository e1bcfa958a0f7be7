package serve

import (
	"context"
	"reflect"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects/admin"
)

// now is the configuration that is in force. What needs a restart is in s.cfg, too.
func (s *Server) now() *config.Config { return s.live.Load() }

// A part of the configuration that a node takes while it runs.
type part struct {
	key  string                                                                                     // or the beginning of several
	copy func(to, from *config.Config)                                                              // from what was read to what is in force
	take func(context.Context, *Server, *config.Config, *config.Config) (later []string, err error) // was, is; nil: whoever needs it looks
}

// parts are all of them. Certificates, files of users and keys of the cluster are read
// again, too; they are no keys that change.
func parts() []part {
	tune := func(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
		if s.tune != nil {
			s.tune(*is)
		}
		return nil, nil
	}
	return []part{
		{"log.level", func(to, from *config.Config) { to.Log.Level = from.Log.Level }, tune},
		{"log.parts", func(to, from *config.Config) { to.Log.Parts = from.Log.Parts }, tune},
		{"runtime.", func(to, from *config.Config) { to.Runtime = from.Runtime }, tune},
		{"drain.", func(to, from *config.Config) { to.Drain = from.Drain }, nil},
		{"limits.", func(to, from *config.Config) { to.Limits = from.Limits }, takeLimits},
		{"brake.", func(to, from *config.Config) { to.Brake = from.Brake }, takeBrake},
		{"admin.keys", func(to, from *config.Config) { to.Admin.Keys = from.Admin.Keys }, takeAdminKeys},
		{"livekit", func(to, from *config.Config) { to.LiveKit = from.LiveKit }, takeLiveKit},
		{"rooms", func(to, from *config.Config) { to.Rooms = from.Rooms }, takeRooms},
	}
}

// Reload reads the configuration again and takes what can change while the node runs. One
// that is wrong changes nothing.
func (s *Server) Reload(ctx context.Context) (admin.Reloaded, error) {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	out := admin.Reloaded{Taken: []string{}, Restart: []string{}}
	if s.read == nil {
		return out, s.Rekey()
	}
	read, err := s.read()
	if err != nil {
		return out, &bridge.Error{Code: bridge.BadRequest, Msg: "the configuration is wrong, and the old one stays: " + err.Error(), Err: err}
	}
	if err := s.Rekey(); err != nil {
		return out, err
	}
	was := s.now()
	is := *was
	changed := config.Changes(was, &read)
	for _, p := range parts() {
		keys := p.of(changed)
		if len(keys) == 0 {
			continue
		}
		p.copy(&is, &read)
		next := is
		s.live.Store(&next)
		var later []string
		if p.take != nil {
			if later, err = p.take(ctx, s, was, &next); err != nil {
				return out, err
			}
		}
		out.Taken, out.Restart = append(out.Taken, keys...), append(out.Restart, later...)
	}
	for _, key := range changed {
		if !hasPart(key) {
			out.Restart = append(out.Restart, key)
		}
	}
	s.log.Info("configuration read again", "taken", strings.Join(out.Taken, ", "), "restart", strings.Join(out.Restart, ", "))
	return out, nil
}

// of lists the keys that belong to a part.
func (p part) of(changed []string) (keys []string) {
	for _, key := range changed {
		if key == p.key || strings.HasSuffix(p.key, ".") && strings.HasPrefix(key, p.key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func hasPart(key string) bool {
	for _, p := range parts() {
		if len(p.of([]string{key})) > 0 {
			return true
		}
	}
	return false
}

// takeLimits holds for connections that begin from now on, and for rooms at once.
func takeLimits(_ context.Context, s *Server, was, is *config.Config) ([]string, error) {
	s.rooms.Limit(is.Limits.Rooms, is.Limits.UnusedRooms)
	if was.Limits.Connections != is.Limits.Connections {
		s.slots.set(is.Limits.Connections)
	}
	return nil, nil
}

func takeBrake(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
	if s.brake != nil {
		s.brake.Configure(gate.LoginLimiterConfig(is.Brake))
	}
	return nil, nil
}

func takeAdminKeys(_ context.Context, s *Server, _, is *config.Config) ([]string, error) {
	keys, err := adminKeys(is.Admin.Keys)
	if err == nil {
		s.operator.Load().SetKeys(keys)
	}
	return nil, err
}

// takeLiveKit joins rooms anew with those of the servers that are configured now: people of
// LiveKit leave ours for a moment, and come back.
func takeLiveKit(_ context.Context, s *Server, _, _ *config.Config) ([]string, error) {
	s.part()
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	return nil, s.openFederation(engine)
}

// takeRooms makes rooms that are new in the configuration, and ends those that are gone from
// it. One in which people are takes what a moderator could change; the rest, and its end,
// are for later.
func takeRooms(ctx context.Context, s *Server, was, is *config.Config) (later []string, err error) {
	before, after := byRoom(was.Rooms), byRoom(is.Rooms)
	for id, r := range before {
		now, stays := after[id]
		if stays && reflect.DeepEqual(now, r) {
			continue
		}
		info, err := s.all.Lookup(ctx, id)
		switch {
		case bridge.CodeOf(err) == bridge.NotFound:
		case err != nil:
			return later, err
		case info.Members == 0:
			err = s.command(ctx, id, bridge.CloseRoom{Reason: bridge.ByEnd})
		case stays:
			err = s.command(ctx, id, liveSettings(now)...)
			later = append(later, deferredSettings(r, now)...)
		default:
			later = append(later, "rooms: "+r.Name+" stays, because people are in it")
		}
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return later, err
		}
	}
	for _, r := range is.Rooms {
		if err := s.ensureRoom(ctx, r); err != nil {
			return later, err
		}
	}
	return later, nil
}

func byRoom(rooms []config.Room) map[bridge.RoomID]config.Room {
	out := map[bridge.RoomID]config.Room{}
	for _, r := range rooms {
		if id, err := bridge.Normalize(r.Name); err == nil { // Validate has said so
			out[id] = r
		}
	}
	return out
}

// roomEnds is how long a room that was closed may take to be gone.
const roomEnds = 2 * time.Second

// ensureRoom makes a room of the configuration unless there is one.
func (s *Server) ensureRoom(ctx context.Context, r config.Room) error {
	made := s.configuredSpec(ctx, r)
	var err error
	s.until(ctx, time.Now().Add(roomEnds), func() bool {
		if err = s.all.Create(ctx, made); bridge.CodeOf(err) != bridge.Exists {
			return true
		}
		_, gone := s.all.Lookup(ctx, made.ID)
		return gone == nil // it was there before, or somebody else has made it
	})
	if bridge.CodeOf(err) == bridge.Exists {
		return nil
	}
	return err
}

// liveSettings are the commands that give a room the settings that can change while people are
// in it.
func liveSettings(r config.Room) []bridge.Command {
	is := spec(r)
	return []bridge.Command{
		bridge.Describe{Title: &is.Title, About: &is.About},
		bridge.SetSecrets{Secrets: is.Secrets},
		bridge.SetMax{Max: is.Max},
		bridge.SetWaitingRoom{On: is.WaitingRoom},
		bridge.AllowHands{On: !is.NoHands},
		bridge.AllowChat{On: !is.NoChat},
	}
}

// deferredSettings names the settings of a room that changed and cannot while people are in it.
func deferredSettings(was, is config.Room) (later []string) {
	for key, changed := range map[string]bool{
		"default_role": was.DefaultRole != is.DefaultRole, "limit": was.Limit != is.Limit, "keep_chat": was.KeepChat != is.KeepChat,
		"max_bitrate": was.MaxBitrate != is.MaxBitrate, "unlisted": was.Unlisted != is.Unlisted, "home": was.Home != is.Home,
	} {
		if changed {
			later = append(later, "rooms: "+key+" of "+is.Name+", because people are in it")
		}
	}
	return later
}

// command does something in a room as a program of ours.
func (s *Server) command(ctx context.Context, room bridge.RoomID, all ...bridge.Command) error {
	x, err := s.all.Join(ctx, bridge.JoinRequest{Room: room, Kind: bridge.Service, AtMost: bridge.Moderator, Dialect: "admin"})
	if err != nil {
		return err
	}
	for _, c := range all {
		if err = x.Do(ctx, c); err != nil {
			break
		}
	}
	_ = x.Leave(ctx, bridge.ByWish) // it may have ended with the room
	return err
}
