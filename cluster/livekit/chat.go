package livekit

import (
	"encoding/json"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

// The chat topics: one for text streams, and one for the data packets that components-js used before text streams
// existed.
const (
	chatTopic    = "lk.chat"
	oldChatTopic = "lk-chat-topic"
)

// maxKey is the maximum length of a LiveKit message ID, in bytes.
const maxKey = 128

// chat is a message received from LiveKit.
type chat struct {
	key             string // the message's ID in LiveKit
	from            string // the sender's identity
	text            string
	to              []string // the destinations, if the server reports them
	private, notice bool     // see streamPrivate and streamNotice
	guarded         bool     // see streamGuarded
	noticeValue     signedValue
}

// Attributes of chat streams, which the LiveKit dialect also knows.
const (
	streamPrivate = "bridge.private" // LiveKit's SDKs do not show a receiver the destinations
	streamPublic  = "bridge.public"  // a message to the room, of which only the destinations are admitted
	streamGuarded = "bridge.guarded" // see bridge.Info.IsGuarded; a Dragoman also sets it as the metadata of such a room
	streamNotice  = "bridge.notice"  // a notice from a server; see puppet.receiveChat

	streamNoticeValue     = "bridge.notice_value"     // see bridge.Notice.EncodeForSite
	streamNoticeSignature = "bridge.notice_signature" // see signNoticeValue
	streamTranscription   = "bridge.transcription"    // see bridge.AttrTranscription
)

// messageID returns the local ID of a LiveKit message. It is the same on every connection that receives the
// message.
func messageID(server, from, key string) (id bridge.MessageID) {
	u := uuid.NewSHA1(idNamespace(), []byte("chat:"+server+":"+from+":"+key))
	_ = id.UnmarshalBinary(u[:]) // cannot fail for 16 bytes
	return id
}

// oldChat is a chat message in the legacy data packet format of components-js.
type oldChat struct {
	ID           string `json:"id"`
	Message      string `json:"message"`
	IgnoreLegacy bool   `json:"ignoreLegacy"` // the message is also sent as a text stream
}

// decodeOldChat decodes a legacy chat message. It reports false if the message is invalid or must be ignored.
func decodeOldChat(b []byte) (chat, bool) {
	var m oldChat
	decoded := len(b) <= bridge.MaxText && json.Unmarshal(b, &m) == nil
	hasText := m.Message != "" && utf8.ValidString(m.Message)
	if !decoded || m.IgnoreLegacy || !hasText {
		return chat{}, false
	}
	if m.ID == "" || len(m.ID) > maxKey {
		m.ID = uuid.NewString()
	}
	return chat{key: m.ID, text: m.Message}, true
}

// chunkSize is the maximum text per packet, in bytes. A data channel message holds 15 KiB.
const chunkSize = 15_000

// packet lets the SDK send one packet of a text stream. The SDK's own text API is avoided because it leaks a
// closure per message until the connection ends.
type packet struct{ *livekit.DataPacket }

// ToProto implements lksdk.DataPacket.
func (p packet) ToProto() *livekit.DataPacket { return p.DataPacket }

// markAttributes returns the stream attributes that set the marks, except the empty ones.
func markAttributes(marks []string) map[string]string {
	attributes := map[string]string{}
	for _, mark := range marks {
		if mark != "" {
			attributes[mark] = "true"
		}
	}
	return attributes
}

// streamText sends a text stream to the given identities, or to all participants if to is empty.
func streamText(room *lksdk.Room, id, text string, at time.Time, to []string, attributes map[string]string) error {
	size := uint64(len(text))
	var channel *webrtc.DataChannel
	send := func(p *livekit.DataPacket) error {
		err := room.LocalParticipant.PublishDataPacket(packet{p}, lksdk.WithDataPublishReliable(true), lksdk.WithDataPublishDestination(to))
		if channel == nil { // the SDK may have held the header until it had reconnected
			channel = reliableChannel(room)
		}
		if err == nil && channel.ReadyState() != webrtc.DataChannelStateOpen {
			return errChannelClosed
		}
		return err
	}
	err := send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		StreamId: id, MimeType: "text/plain", Topic: chatTopic, Timestamp: at.UnixMilli(), TotalLength: &size, Attributes: attributes,
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{OperationType: livekit.DataStream_CREATE}},
	}}})
	for i, part := range chunks(text) {
		if err != nil {
			return err
		}
		err = send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{
			StreamId: id, ChunkIndex: uint64(i), Content: []byte(part),
		}}})
	}
	if err != nil {
		return err
	}
	return send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}})
}

// chunks splits text at UTF-8 boundaries into parts of at most chunkSize bytes.
func chunks(text string) (parts []string) {
	for len(text) > chunkSize {
		n := chunkSize
		for n > 0 && !utf8.RuneStart(text[n]) {
			n--
		}
		if n == 0 {
			n = chunkSize // invalid UTF-8
		}
		parts, text = append(parts, text[:n]), text[n:]
	}
	return append(parts, text)
}

// Topics of the data messages that this package's hidden participants exchange between nodes. Clients never
// receive them. LiveKit participants' sessions do, and ignore them.
const (
	topicSpeakers  = "livekit/speakers"
	topicPrivate   = "livekit/private" // private chat from a local to a LiveKit participant
	topicWhisper   = "livekit/whisper" // chat that a puppet has received; public if it has no recipient
	topicNotice    = "livekit/notice"  // see unverifiedNotice
	topicWebhook   = "livekit/webhook"
	topicAddressed = "livekit/addressed" // a data packet from a local to a LiveKit participant
	topicAdmission = "livekit/admission" // LiveKit has admitted or refused a puppet
	topicAccess    = "livekit/access"    // the roster's accessReport
)

// nodeMessage is the payload of a data message between nodes.
type nodeMessage struct {
	Server   string               `json:"server"`
	Speakers []string             `json:"speakers,omitempty"` // identities of the active speakers whose audio the node receives
	From     bridge.ParticipantID `json:"from,omitzero"`
	Identity string               `json:"identity,omitempty"` // identity of the LiveKit participant
	To       bridge.ParticipantID `json:"to,omitzero"`
	Key      string               `json:"key,omitempty"`
	Text     string               `json:"text,omitempty"`
	Packet   []byte               `json:"packet,omitempty"`
	Lossy    bool                 `json:"lossy,omitempty"`
	Guarded  bool                 `json:"guarded,omitempty"` // see streamGuarded
	Admitted bool                 `json:"admitted,omitempty"`
	Access   accessReport         `json:"access,omitzero"`
	Notice   signedValue          `json:"notice,omitzero"`

	Transcription bool `json:"transcription,omitempty"` // Text repeats a caption
}

// maxSpeakers limits the active speakers in a nodeMessage.
const maxSpeakers = 100

// decodeNodeMessage decodes a nodeMessage. It reports false if the message is invalid.
func decodeNodeMessage(b []byte) (n nodeMessage, ok bool) {
	if len(b) > bridge.MaxText || json.Unmarshal(b, &n) != nil {
		return nodeMessage{}, false
	}
	withinLimits := len(n.Speakers) <= maxSpeakers && len(n.Key) <= maxKey && len(n.Identity) <= maxRemoteName
	return n, validName(n.Server) && withinLimits && utf8.ValidString(n.Text)
}

// encode returns the message as JSON.
func (n nodeMessage) encode() []byte {
	b, err := json.Marshal(n)
	if err != nil {
		return nil // unreachable: all fields can be encoded
	}
	return b
}
