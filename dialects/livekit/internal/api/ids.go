package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"strconv"
	"time"

	"github.com/google/uuid"

	"dragoman/bridge"
)

// The id prefixes by which clients recognize the type of an id (PROTOCOL.md 18.1).
const (
	roomPrefix        = "RM_"
	participantPrefix = "PA_"
	TrackPrefix       = "TR_"
)

// DeriveSID derives a LiveKit-style id from values that all nodes know, so no table is needed.
func DeriveSID(of string, parts ...string) string {
	text := make([]byte, 0, 128)
	for _, p := range parts {
		text = append(binary.BigEndian.AppendUint32(text, uint32(len(p))), p...)
	}
	sum := sha256.Sum256(text)
	return string(base32.StdEncoding.AppendEncode(append(text[:0], of...), sum[:10]))
}

// RoomSID returns an id that changes each time the room is created.
func RoomSID(r bridge.Info) string {
	return DeriveSID(roomPrefix, string(r.ID), r.Created.UTC().Format(time.RFC3339Nano))
}

// ParticipantSID returns an id that changes with each full join, because other clients track packet sequence
// numbers per sid.
func ParticipantSID(p bridge.Participant) string {
	return DeriveSID(participantPrefix, p.ID.String(), p.Attrs[AttrSession])
}

// StartSession adds the attributes of a new session, which determine its sid and its joined_at.
func StartSession(attrs map[string]string) {
	attrs[AttrSession], attrs[bridge.AttrSessionStart] = rand.Text(), strconv.FormatInt(time.Now().UnixMilli(), 10)
}

// TrackSID returns the id of a publication's track.
func TrackSID(pub bridge.Publication, t bridge.Track) string { return TrackPrefix + pub.TrackID(t) }

// IsTrackEnded reports whether a publication has lost or replaced a track between two of its states.
func IsTrackEnded(was, is bridge.Publication, t bridge.Track) bool {
	return was.State(t) != bridge.Absent && (is.State(t) == bridge.Absent || is.Serial(t) != was.Serial(t))
}

// uuidNamespace is the namespace (RFC 9562, 5.5) of ids derived from identities. It must never change, because all
// nodes must derive the same ids.
var uuidNamespace = uuid.NewSHA1(uuid.NameSpaceURL, []byte("https://dragoman.invalid/dialects/livekit"))

// ParticipantID returns the participant id of an identity in a room. A second join with the same identity
// therefore replaces the first (PROTOCOL.md 14).
func ParticipantID(room bridge.RoomID, identity string) bridge.ParticipantID {
	u := uuid.NewSHA1(uuidNamespace, []byte(string(room)+"\x00"+identity))
	id, _ := bridge.ParticipantIDFrom(u[:]) // cannot fail for 16 bytes
	return id
}

// MessageID derives a chat message's id from its sender, stream id and recipient.
func MessageID(from bridge.ParticipantID, stream string, to bridge.ParticipantID) (id bridge.MessageID) {
	u := uuid.NewSHA1(uuidNamespace, []byte(from.String()+to.String()+stream))
	_ = id.UnmarshalBinary(u[:]) // cannot fail for 16 bytes
	return id
}

// ForeignPrefix starts the identities of participants of other dialects. Tokens with this prefix are refused.
const ForeignPrefix = "~"
