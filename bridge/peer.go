package bridge

import (
	"context"
	"strings"
	"time"
)

// SDP is a session description (RFC 8866) in the form that a dialect exchanges with its client.
type SDP string

// Candidate is one ICE candidate (RFC 8839).
type Candidate struct {
	Text  string // "candidate:…", with or without "a="; empty: end of candidates
	Mid   string // may be empty
	Index int    // of the m-line; -1: not known
}

// PeerState is the state of a peer's transport.
type PeerState uint8

// The states of a peer.
const (
	PeerNew          PeerState = iota
	PeerConnected              // DTLS is up
	PeerDisconnected           // no packets for some seconds; may recover
	PeerFailed                 // will not recover, or did not connect in time
	PeerClosed
)

// Media creates peers on this node. Package media implements it.
type Media interface {
	// NewPeer creates a peer connection. The peer is closed by its Close method, or if ctx is done before NewPeer
	// returns.
	NewPeer(ctx context.Context, cfg PeerConfig) (Peer, error)
	// Gate starts or stops forwarding a track to all its subscribers. The engine still analyzes the audio level
	// and silence of a closed track. Unknown publications are ignored.
	Gate(pub PublicationID, t Track, open bool)
}

// PeerConfig holds the parameters with which the engine creates a peer.
type PeerConfig struct {
	ID    PeerID
	Room  RoomID
	Owner ParticipantID
	Kind  Kind // of the Owner
	// Notify receives the peer's events (the Peer… types). It is called from the engine's goroutines and never
	// blocks.
	Notify func(Event)
	// AwaitIntake blocks until the session can take another PeerMessage, or done is closed. The
	// engine calls it before each one, without holding a lock. It may be nil.
	AwaitIntake func(done <-chan struct{})
	PeerOptions
}

// AttrCodecs is the room attribute that lists, separated by commas, the codecs in which participants of all
// dialects should publish. The names are those of PeerOptions.Codecs.
const AttrCodecs = "codecs"

// Codecs returns the room's AttrCodecs, or nil if the room has no preference.
func (i Info) Codecs() []string {
	if list := i.Attrs[AttrCodecs]; list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// PeerOptions holds the peer settings that a dialect may choose. The zero value suits a current browser.
type PeerOptions struct {
	// Channels are the labels of reliable, ordered data channels (RFC 8831) to open. Channels that the client
	// opens are always accepted.
	Channels []string
	// Lossy are the labels of unordered data channels without retransmission to open.
	Lossy []string
	// SendBuffer is how many unread bytes of a reliable data channel make Message fail. 0 selects the engine's limit.
	SendBuffer int
	// RemoteNode names the node of a federated site for which a Service receives. All peers with one name share a
	// bandwidth budget, across rooms, so the name must come from verified credentials.
	RemoteNode string
	// Codecs restricts the negotiated codecs: "opus", "VP8", "H264", "VP9", "AV1". By default, all of the engine's
	// codecs are negotiated.
	Codecs []string
	// Preferred lists codecs that come first in the local SDP, so that a client that has them sends them. Each is
	// added to Codecs if that has a codec of the same kind. Session.Connect sets it from the room's AttrCodecs.
	Preferred []string
	// Audio applies to the audio that the client sends, unless Peer.TuneAudio overrides it.
	Audio AudioOptions
	// MaxBitrate limits the video that the client sends, in bit/s, through REMB. 0 selects the engine's own limit.
	// The local SDP also has b= lines (RFC 8866, 5.8), unless they could raise the bitrate of a camera.
	MaxBitrate int
	// BitrateInSDP always writes those b= lines, for protocols that specify them.
	BitrateInSDP bool
	// ClaimedOnly makes an answer decline the client's media, unless Receive or ReceiveSpare has claimed it.
	ClaimedOnly bool
	// Placeholder periodically sends a black key frame on an outgoing video track until its publication has video.
	// Some clients give up on a track whose video does not start immediately (dialects/spreed/PROTOCOL.md 12.1).
	// With SwitchVideo it is sent while there is nothing to show, in the codec of the previous video.
	Placeholder bool
	// NoCameraIcon makes the Placeholder a crossed-out eye, for clients that have no other sign of missing video.
	NoCameraIcon bool
	// DetectMute analyzes the received audio of clients that mute without signalling it (dialects/ahoy/PROTOCOL.md
	// 8.2). A detected mute is set in the room as if the client had signalled it.
	DetectMute bool
	// MeasureAudio detects speech by decoding some of the client's Opus packets, if they carry no audio level
	// (RFC 6464). It is for peers that receive one audio track.
	MeasureAudio bool
	// Trickle sends local ICE candidates individually as PeerCandidate events. Without it, the SDP contains all
	// candidates.
	Trickle bool
	// Simulcast accepts several layers of video where the client offers them, and
	// offers to receive them by rid (RFC 8853).
	Simulcast bool
	// Mark is a prefix for the mids in local offers (RFC 9143), of up to eight token characters. An answer repeats
	// the mids of its offer, so a dialect whose answers do not identify their offer can recognize a late answer.
	// If it is empty, mids are as short as possible.
	Mark string
	// Waits allows creating the peer while the client is in the waiting room, for clients that give up without a
	// connection. The peer carries no media until the client is admitted.
	Waits bool
	// ReceivesEarly also allows Receive in the waiting room, for clients that negotiate only once. Their media is discarded.
	ReceivesEarly bool
	// MaxTracks is the number of tracks that the dialect may send on this peer, for clients that receive a whole
	// room on one connection. The engine's limits on streams and on the client's SDP grow with it.
	MaxTracks int
	// Mix sends the audio of all publications that Send names as one mix of the loudest four, on one m-line. The
	// first offer or answer has that m-line even before a Send, so Send and Drop need no negotiation for audio. Mutes,
	// audiences and LayerWish.Silent apply; end-to-end encrypted audio is left out. The client hears exactly what Send
	// names, so a dialect omits the client's own publications unless it wants an echo. MaxTracks need not cover them.
	Mix bool
	// ForwardSingle replaces the Mix by the original packets while it consists of one Opus track.
	ForwardSingle bool
	// SwitchVideo does the same for video: one m-line carries one of the publications that Send names with video.
	// That is the shared screen that was sent last, or else the camera of the participant who talks or talked last,
	// or else any camera. Video that is muted, paused by LayerWish.NoMore or in a codec that the client lacks is skipped.
	// The session switches while its events are drained.
	SwitchVideo bool
	// VideoCodec is the only video codec that is negotiated, regardless of Preferred. Empty: no restriction.
	VideoCodec string
	// ReduceVideo is for clients that receive every stream of a room, each on its own peer. Cameras beyond
	// Local.LimitCameras are sent as stills, and the engine limits the total bitrate of the video.
	// While the peer has no audio, it may be closed for one with ForAudio.
	ReduceVideo bool
	// ForAudio marks a peer that will carry audio. At the session's peer limit, it replaces a peer with ReduceVideo
	// that has none, for which the dialect receives PeerFailed.
	ForAudio bool
	// Plain creates a peer for RTP without ICE and DTLS, if it is not nil.
	Plain *PlainOptions
	// Timeout is how long the transport may take to connect before the peer fails, and how long a plain peer
	// waits for RTP. The default is 30 s.
	Timeout time.Duration
}

// SendOptions is how a publication is sent to a client.
type SendOptions struct {
	// NoAudio and NoVideo leave a track out. By default both are negotiated,
	// whether or not the publication has them yet.
	NoAudio, NoVideo bool
	// Stream is the MediaStream id that both tracks get. Default: the text of the
	// publication's id. Token characters only (RFC 8830).
	Stream string
	// Streams holds a separate MediaStream id for each Track, for clients that identify a track by its stream.
	// Such a track reuses an m-line only after the client has been notified that the previous track on it has
	// ended. If an id is empty, Stream applies.
	Streams [2]string
	// TrackIDs holds the MediaStreamTrack id of each Track that has an id in Streams. Token characters only. By
	// default it is derived from the stream id.
	TrackIDs [2]string
	// Backups holds the publication's backup codec for each Track. A client that can decode only that codec gets
	// the track of PublicationID.Backup. The session sets it.
	Backups [2]string
	// Codecs holds the publication's codec for each Track, so that an offer can name it before its packets reach
	// this node. The session sets it.
	Codecs [2]Codec
	// Screen gives the video priority over cameras when bandwidth is short. The session sets it.
	Screen bool
	// AllAudio adds other audio tracks to the publication's. The session applies it through LayerWish.Mix.
	AllAudio AllAudio
}

// AudioOptions holds the Opus parameters (RFC 7587) that are requested from a publisher. The zero value requests
// DTX and RED, and stereo only if the client's SDP has it.
type AudioOptions struct {
	Stereo bool
	NoDTX  bool
	NoRED  bool
}

// LayerWish selects the tracks and the simulcast layer of a stream that a client wants to receive.
type LayerWish struct {
	RID    string // highest simulcast layer wanted; empty: the highest available
	NoMore bool   // pause video until the next wish
	Silent bool   // pause audio until the next wish
	Stills bool   // send a key frame every few seconds in place of the video
	// NoPlaceholder pauses PeerOptions.Placeholder. NoMore does not, because it also withholds video that the client expects.
	NoPlaceholder bool
	// Announce names the codec of each Track that is muted, for clients that report a track only at its first
	// packet. If the client has had no packet of that track, it gets some without content.
	Announce [2]string
	// Mix replaces the stream's audio by a mix of these publications, unless it is empty. Only the session sets it.
	Mix []PublicationID
}

// A Peer is one peer connection. The dialect decides which streams it carries and which side offers. Its methods,
// except Close, must not be called concurrently.
//
// A peer has no optional interfaces, because a wrapper would hide them. A method that does not apply to a kind of peer
// returns NotSupported.
type Peer interface {
	// ID is the id that the peer's events carry.
	ID() PeerID
	// Receive assigns the media that the client sends on this peer to the publication pub. It uses the m-lines
	// named by mids or, without mids, the first unassigned m-line of each kind. In place of a mid, "audio" and
	// "video" select the first unassigned m-line of that kind. An offer then requests only those kinds, or both
	// without mids.
	//
	// Receive may be called before or after the negotiation. Only one peer feeds a publication: a later Receive of
	// the same publication by the same owner takes it over without a gap for subscribers.
	Receive(pub PublicationID, src Source, mids ...string) error
	// ReceiveSpare claims a further encoding of a camera that another peer feeds, so that Receive can take it over.
	// Until then it has the lowest bitrate, is discarded and causes no events. At most one peer has standby: its video
	// keeps the full size for a takeover, or is the publication's low layer, if the client's uplink has room for that.
	ReceiveSpare(pub PublicationID, standby bool) error
	// Send forwards a publication to the client, starting with the next negotiation. The publication need not have
	// media yet, or even exist on this node. The zero id stands for a publication that is not known yet: its
	// m-lines are negotiated and carry nothing, or the Placeholder.
	//
	// On a negotiated peer, Send immediately reuses m-lines that Drop has freed, without renegotiation
	// (dialects/spreed/PROTOCOL.md 14.5). If they are not sufficient, the peer emits PeerNegotiate. During the first
	// offer, both happen when it is answered. Calling Send again for the same publication stops the tracks that o
	// omits and starts those that it adds.
	Send(pub PublicationID, o SendOptions) error
	// Drop stops receiving or sending a publication.
	Drop(pub PublicationID) error
	// Prefer selects the tracks and the layer that are sent of a publication, without renegotiation.
	Prefer(pub PublicationID, w LayerWish) error
	// Limit changes PeerOptions.MaxBitrate, in bit/s; 0 selects the engine's own limit. The client is notified
	// immediately by REMB, and by any b= lines in the next negotiation. The room's limit always applies.
	Limit(bps int) error
	// TuneAudio replaces PeerOptions.Audio for the m-lines that byMid names, starting with the next negotiation.
	// Each call replaces the previous one.
	TuneAudio(byMid map[string]AudioOptions) error

	// Offer creates an offer with all media and data channels requested by Receive, Send and Channels. The next
	// call must be Accept.
	Offer(ctx context.Context) (SDP, error)
	// Restart is Offer with an ICE restart (RFC 8839, 4.4.3.1.1), which finds a new candidate pair and keeps the
	// negotiated media.
	Restart(ctx context.Context) (SDP, error)
	// Answer applies the client's offer and returns the answer. Each sent track uses the first free m-line of its
	// kind on which the client receives.
	Answer(ctx context.Context, offer SDP) (SDP, error)
	// Accept applies the client's answer.
	Accept(ctx context.Context, answer SDP) error
	// AddCandidate adds a remote ICE candidate. A limited number of candidates that arrive before their SDP are
	// buffered.
	AddCandidate(ctx context.Context, c Candidate) error
	// Message sends on a data channel. It returns Unavailable if the channel is not open or the client has not
	// read earlier messages; a retry may succeed. It returns BadRequest if the message exceeds the client's
	// maximum message size.
	Message(label string, text bool, data []byte) error
	// Unacknowledged returns how many bytes of the messages on a data channel the client's SCTP stack has yet to
	// acknowledge. It fails if the channel is not open.
	Unacknowledged(label string) (int, error)

	// Play queues a prompt on a plain peer. Prompts are added to the client's mix one after another, and wait while
	// nothing is sent: before the peer is connected, and on hold. Play returns BadRequest for an invalid file, and
	// TooMany if 32 prompts are queued.
	Play(p Prompt) error
	// StopPrompts discards the current and all queued prompts, without a PeerPlayed.
	StopPrompts() error

	// ShowVideo puts the video of a publication that Send has named on the m-line of PeerOptions.SwitchVideo, starting
	// at a key frame. The zero id shows nothing. Only the session calls it, because it knows the speakers of all nodes.
	ShowVideo(pub PublicationID) error
	// ChangeRoom replaces PeerConfig.Room. Only the session calls it.
	ChangeRoom(room RoomID)

	// Usage reports the demand for the client's tracks.
	Usage() Usage
	// Measure returns the traffic since its previous call. Only the session calls it, from any goroutine.
	Measure() Traffic
	// Close closes the peer. It is idempotent, and no event is emitted after it returns.
	Close() error
}
