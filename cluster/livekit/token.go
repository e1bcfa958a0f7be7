package livekit

import (
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// Attributes of puppets and observers in LiveKit rooms.
const (
	attrCluster     = "bridge.cluster"
	attrNode        = "bridge.node"
	attrParticipant = "bridge.participant"
	attrDialect     = "bridge.dialect"
	attrPath        = "bridge.path"         // the clusters that a participant has passed through, in order
	attrOrigin      = "bridge.origin"       // with transit, the LiveKit server that the participant comes from
	attrHand        = "bridge.hand"         // when the hand was raised, in Unix milliseconds; empty if lowered
	attrSites       = bridge.AppAttrSites   // like attrPath, with Config.Site in place of names
	attrLink        = bridge.AppAttrLink    // see linkID; only if the peering imports and exports all participants
	attrAccount     = "bridge.account"      // a pseudonym of the participant's account, by which a Dragoman recognizes the person
	attrGuest       = "bridge.guest"        // the same for a guest's address and name
	attrViewers     = bridge.AppAttrViewers // becomes bridge.AttrViewers at a Dragoman
)

// tokenTime is the validity of an access token. The server refreshes the tokens of connected participants.
const tokenTime = time.Hour

// identity is the content of an access token.
type identity struct {
	id, name string
	metadata string
	kind     livekit.ParticipantInfo_Kind
	attrs    map[string]string
	grant    auth.VideoGrant
}

// token returns a signed access token, which must be kept secret.
func (s Settings) token(who identity) (bridge.Secret, error) {
	t := auth.NewAccessToken(string(s.Key), string(s.Secret)).SetIdentity(who.id).SetName(who.name).SetMetadata(who.metadata).
		SetKind(who.kind).SetAttributes(who.attrs).SetVideoGrant(&who.grant).SetValidFor(tokenTime)
	jwt, err := t.ToJWT()
	if err != nil {
		return "", &bridge.Error{Code: bridge.Internal, Msg: "could not create a LiveKit access token", Err: err}
	}
	return bridge.Secret(jwt), nil
}

// observerGrant returns a subscribe-only grant. As a hidden agent, the observer is not counted and does not keep
// the room open. As an admin, it passes the waiting room and the lock of a Dragoman, which apply to the puppets.
func observerGrant(room string) auth.VideoGrant {
	g := auth.VideoGrant{RoomJoin: true, Room: room, Hidden: true, Agent: true, RoomAdmin: true}
	g.SetCanSubscribe(true)
	g.SetCanPublish(false)
	g.SetCanPublishData(false)
	return g
}

// puppetGrant returns a grant with the participant's publish permissions. A puppet subscribes to no track, but
// needs CanSubscribe: without it, chat arrives on a data channel that the SDK opens, which chatReader cannot read.
func puppetGrant(room string, can bridge.Permissions) auth.VideoGrant {
	g := auth.VideoGrant{RoomJoin: true, Room: room}
	g.SetCanSubscribe(true)
	g.SetCanPublishData(true)
	sources := puppetSources(can)
	g.SetCanPublish(len(sources) > 0)
	g.SetCanPublishSources(sources)
	return g
}

// puppetSources returns the track sources that the permissions allow.
func puppetSources(can bridge.Permissions) (all []livekit.TrackSource) {
	for _, of := range []struct {
		needs   bridge.Permissions
		sources []livekit.TrackSource
	}{
		{bridge.PublishVideo, []livekit.TrackSource{livekit.TrackSource_CAMERA}},
		{bridge.PublishAudio, []livekit.TrackSource{livekit.TrackSource_MICROPHONE}},
		{bridge.PublishAudio | bridge.PublishVideo, []livekit.TrackSource{livekit.TrackSource_UNKNOWN}},
		{bridge.PublishScreen, []livekit.TrackSource{livekit.TrackSource_SCREEN_SHARE, livekit.TrackSource_SCREEN_SHARE_AUDIO}},
	} {
		if can.Has(of.needs) {
			all = append(all, of.sources...)
		}
	}
	return all
}
