package livekit

import (
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// JoinClaims describes the participant that a join token admits.
type JoinClaims struct {
	Room, Identity, Name string
	Role                 bridge.Role
	Agents               []string // names of the agents in the token's room configuration
}

// JoinToken signs a token for a client. It returns BadRequest for claims with which a join would fail.
func (k Key) JoinToken(c JoinClaims, life time.Duration) (bridge.Secret, error) {
	room, err := bridge.Normalize(c.Room)
	if err != nil {
		return "", err
	}
	if !api.IsValidIdentity(c.Identity) {
		return "", bridge.Errorf(bridge.BadRequest, "the identity must be UTF-8 of at most %d bytes, and must not start with %s", api.MaxIdentity, api.ForeignPrefix)
	}
	grant := &auth.VideoGrant{RoomJoin: true, Room: string(room), RoomAdmin: c.Role == bridge.Moderator}
	grant.SetCanPublish(c.Role >= bridge.Speaker)
	grant.SetCanPublishData(true)
	grant.SetCanSubscribe(true)
	grant.SetCanUpdateOwnMetadata(true) // a raised hand is an attribute
	t := auth.NewAccessToken(k.Key, string(k.Secret)).SetIdentity(c.Identity).SetName(c.Name).SetVideoGrant(grant).SetValidFor(life)
	if len(c.Agents) > 0 {
		config := &livekit.RoomConfiguration{}
		for _, name := range c.Agents {
			config.Agents = append(config.Agents, &livekit.RoomAgentDispatch{AgentName: name})
		}
		t.SetRoomConfig(config)
	}
	token, err := t.ToJWT()
	return bridge.Secret(token), err
}
