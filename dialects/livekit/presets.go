package livekit

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// RoomPreset holds defaults for a room, like an entry of a LiveKit server's room_configurations.
type RoomPreset struct {
	// Name of the preset.
	Name string
	// How long the room waits for its first participant.
	EmptyTimeout time.Duration
	// How long the room stays open after its last participant.
	DepartureTimeout time.Duration
	// Maximum number of participants.
	MaxParticipants int
	// Metadata of the room.
	Metadata string
	// Names of the agents to dispatch.
	Agents []string
}

func validatePresets(all []RoomPreset) error {
	for i, p := range all {
		if p.Name == "" || slices.ContainsFunc(all[:i], func(o RoomPreset) bool { return o.Name == p.Name }) {
			return fmt.Errorf("room_presets[%d].name: must be set and unique", i)
		}
		if p.EmptyTimeout < 0 || p.DepartureTimeout < 0 || p.MaxParticipants < 0 {
			return fmt.Errorf("room_presets[%d]: the timeouts and max_participants must not be negative", i)
		}
	}
	return nil
}

// applyPreset fills the unset fields of c, which may be nil, from the named preset.
func (srv *server) applyPreset(name string, c *livekit.RoomConfiguration) *livekit.RoomConfiguration {
	if name == "" {
		return c
	}
	i := slices.IndexFunc(srv.cfg.RoomPresets, func(p RoomPreset) bool { return p.Name == name })
	if i < 0 {
		srv.env.Log.Warn("unknown room preset ignored", "preset", api.Truncate(name, bridge.MaxName), "set", "dialects.livekit.room_presets")
		return c
	}
	p, c := srv.cfg.RoomPresets[i], cmp.Or(c, &livekit.RoomConfiguration{})
	c.EmptyTimeout = cmp.Or(c.EmptyTimeout, uint32(p.EmptyTimeout/time.Second))
	c.DepartureTimeout = cmp.Or(c.DepartureTimeout, uint32(p.DepartureTimeout/time.Second))
	c.MaxParticipants, c.Metadata = cmp.Or(c.MaxParticipants, uint32(p.MaxParticipants)), cmp.Or(c.Metadata, p.Metadata)
	if len(c.Agents) == 0 {
		for _, agent := range p.Agents {
			c.Agents = append(c.Agents, &livekit.RoomAgentDispatch{AgentName: agent})
		}
	}
	return c
}
