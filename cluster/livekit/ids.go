package livekit

import (
	"strings"

	"github.com/google/uuid"

	"dragoman/bridge"
)

// idNamespace returns the UUID namespace (RFC 9562, 5.5) of this package's IDs. It must never change, because all
// nodes must derive the same IDs.
func idNamespace() uuid.UUID {
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte("https://dragoman.invalid/livekit"))
}

// participantID returns the local ID of a LiveKit participant. It is the same on every node.
func participantID(server, identity string) bridge.ParticipantID {
	u := uuid.NewSHA1(idNamespace(), []byte("lk:"+server+":"+identity))
	id, _ := bridge.ParticipantIDFrom(u[:]) // cannot fail for 16 bytes
	return id
}

// publicationID returns the local ID of a LiveKit participant's publication. It includes the local room, because
// two local rooms may be peered with one LiveKit room.
func publicationID(server string, room bridge.RoomID, identity string, src bridge.Source) bridge.PublicationID {
	kind := "camera"
	if src == bridge.Screen {
		kind = "screen"
	}
	u := uuid.NewSHA1(idNamespace(), []byte("lk:"+server+":"+string(room)+":"+identity+":"+kind))
	id, _ := bridge.PublicationIDFrom(u[:]) // cannot fail for 16 bytes
	return id
}

// furtherPublicationID returns the ID of a publication beyond those of publicationID. sid is that of its first track.
func furtherPublicationID(server string, room bridge.RoomID, identity, sid string) bridge.PublicationID {
	u := uuid.NewSHA1(idNamespace(), []byte("lk:"+server+":"+string(room)+":"+identity+":camera:"+sid))
	id, _ := bridge.PublicationIDFrom(u[:]) // cannot fail for 16 bytes
	return id
}

// userID returns the stable user ID of a LiveKit participant, used for bans.
func userID(server, identity string) bridge.UserID {
	return bridge.UserID(bridge.FederatedUserPrefix + server + ":" + identity)
}

// puppetIdentity returns the LiveKit identity of a local participant.
func puppetIdentity(cluster string, id bridge.ParticipantID) string {
	return cluster + "/" + id.String()
}

// puppetOf is the reverse of puppetIdentity.
func puppetOf(cluster, identity string) (id bridge.ParticipantID, ok bool) {
	text, found := strings.CutPrefix(identity, cluster+"/")
	return id, found && id.UnmarshalText([]byte(text)) == nil
}

// observerIdentity returns the LiveKit identity of a node's hidden connection for a local room. name distinguishes
// several such connections.
func observerIdentity(cluster string, node bridge.NodeID, room bridge.RoomID, name string) string {
	return cluster + "/" + string(node) + "/" + name + "/" + uuid.NewSHA1(idNamespace(), []byte("room:"+string(room))).String()
}
