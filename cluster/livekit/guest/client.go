package guest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"

	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/cluster/livekit/quiet"
	"dragoman/media/synth"
)

// connectTimeout bounds the setup of a peer connection. The SDK's default is too short for a host
// that also runs the server and many other clients.
const connectTimeout = 30 * time.Second

// JoinOptions configures a client.
type JoinOptions struct {
	Name, Metadata string
	Kind           livekit.ParticipantInfo_Kind
	Attributes     map[string]string
	// Token is used in place of one that the Door signs. It may be empty.
	Token string
	// Source is the value of Client.Source; 0 selects a random one.
	Source uint32
	// Manual disables auto-subscribe; see Client.Subscribe.
	Manual bool
	// Single uses one peer connection for both directions, as browsers do.
	Single bool
	// Grant modifies the token's grant. The default allows publishing, subscribing, data and metadata updates.
	Grant func(g *auth.VideoGrant)
	// Media configures the synthetic devices. Only Simulcast, Bitrate, FPS, Level, Sparse and OnAudio are used.
	Media synth.Config
	// Picture is a VP8 key frame and Sound is a list of Opus packets, sent in place of synthetic media for
	// receivers that decode. If they are nil, the media is synthetic.
	Picture []byte
	Sound   [][]byte
	// NoLevels omits the audio level header extension.
	NoLevels bool
	// Delay, if not nil, is called with the end-to-end latency of each received synthetic frame, from the track's
	// goroutine.
	Delay func(time.Duration)
}

// Client is a LiveKit participant built on LiveKit's Go SDK. It publishes synthetic media and verifies the media
// that it receives. It is safe for concurrent use.
type Client struct {
	// Room is the SDK's connection, for operations that Client does not wrap.
	Room *lksdk.Room

	identity string
	o        JoinOptions
	source   uint32
	sent     *counter
	wg       sync.WaitGroup
	once     sync.Once
	over     atomic.Bool // the client has left; set under mu, so that wg does not grow afterwards

	mu      sync.Mutex
	changed chan struct{} // closed and replaced at every change
	events  []Told
	muted   map[livekit.TrackSource]bool
	sends   map[livekit.TrackSource]*device
	flows   map[flowKey]*Flow
}

// Door is the address and an API key of a server that speaks LiveKit's protocol.
type Door struct {
	URL         string // base URL ("ws://…"), to which clients append their paths
	Key, Secret string
	Rooms       string // prefix for all room names; may be empty
}

// Dial joins a room. The caller must call Leave.
func (d Door) Dial(ctx context.Context, room, identity string, o JoinOptions) (*Client, error) {
	if o.Name == "" {
		o.Name = identity
	}
	if o.Media.Sparse {
		o.Media = o.Media.WithDefaults()
	}
	if o.Media.Bitrate == 0 {
		o.Media.Bitrate = 300_000
	}
	if o.Media.FPS == 0 {
		o.Media.FPS = 30 // at a low frame rate, LiveKit considers a layer stopped
	}
	if o.Media.Level == 0 {
		o.Media.Level = 30
	}
	c := &Client{
		identity: identity, o: o, source: cmp.Or(o.Source, rand.Uint32()), sent: newCounter(), changed: make(chan struct{}),
		muted: map[livekit.TrackSource]bool{}, sends: map[livekit.TrackSource]*device{}, flows: map[flowKey]*Flow{},
	}
	token, err := d.Token(room, identity, o)
	if err != nil {
		return nil, err
	}
	c.Room = lksdk.NewRoom(c.callbacks())
	if err := c.Room.RegisterTextStreamHandler(ChatTopic, c.readText); err != nil {
		return nil, err
	}
	if err := c.Room.RegisterTextStreamHandler(CaptionTopic, c.readText); err != nil {
		return nil, err
	}
	options := []lksdk.ConnectOption{
		lksdk.WithAutoSubscribe(!o.Manual), lksdk.WithDisableRegionDiscovery(), lksdk.WithConnectTimeout(connectTimeout),
		lksdk.WithLogger(&sdkhook.Hook{Logger: quiet.Logger(), Room: c.Room}), lksdk.WithDisableTURN(),
		lksdk.WithInterceptors([]interceptor.Factory{c.sent}), lksdk.WithIncludeDefaultInterceptors(true),
	}
	if o.Single {
		options = append(options, lksdk.WithSinglePeerConnection())
	}
	if err := c.Room.JoinWithContextAndToken(ctx, d.URL, token, options...); err != nil {
		sdkhook.Disconnect(c.Room) // the room has a goroutine from its creation on
		return nil, err
	}
	for _, p := range c.Room.GetRemoteParticipants() {
		c.recordJoin(p)
	}
	return c, nil
}

// Token returns an access token for a room, for use by other clients.
func (d Door) Token(room, identity string, o JoinOptions) (string, error) {
	if o.Token != "" {
		return o.Token, nil
	}
	grant := &auth.VideoGrant{RoomJoin: true, Room: d.Rooms + room}
	grant.SetCanPublish(true)
	grant.SetCanPublishData(true)
	grant.SetCanSubscribe(true)
	grant.SetCanUpdateOwnMetadata(true)
	if o.Grant != nil {
		o.Grant(grant)
	}
	return auth.NewAccessToken(d.Key, d.Secret).SetIdentity(identity).SetName(o.Name).SetKind(o.Kind).SetMetadata(o.Metadata).
		SetAttributes(o.Attributes).SetVideoGrant(grant).SetValidFor(time.Hour).ToJWT()
}

// Identity returns the client's LiveKit identity.
func (c *Client) Identity() string { return c.identity }

// Source returns the number that marks all video frames and audio packets of this client.
func (c *Client) Source() uint32 { return c.source }

// Leave leaves the room. It is idempotent.
func (c *Client) Leave() {
	c.once.Do(func() {
		c.update(func() { c.over.Store(true) })
		sdkhook.Disconnect(c.Room)
	})
	c.wg.Wait()
}

// ChatTopic is the text stream topic of LiveKit's chat.
const ChatTopic = "lk.chat"

// CaptionTopic is the text stream topic of agents' transcriptions.
const CaptionTopic = "lk.transcription"

// Say sends a chat message to the given identities, or to all participants.
func (c *Client) Say(text string, to ...string) {
	o := lksdk.StreamTextOptions{Topic: ChatTopic, DestinationIdentities: to}
	if len(to) > 0 { // the SDK does not show a receiver the destinations
		o.Attributes = map[string]string{"bridge.private": "true"}
	}
	c.Room.LocalParticipant.SendText(text, o)
}

// update applies a change under the mutex and wakes all waiters.
func (c *Client) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// Wait waits until met returns true. It calls met after every change.
func (c *Client) Wait(ctx context.Context, what string, met func() bool) error {
	names := time.NewTicker(time.Second / 4) // the SDK has no callback for name changes
	defer names.Stop()
	for {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if met() {
			return nil
		}
		select {
		case <-changed:
		case <-names.C:
		case <-ctx.Done():
			return fmt.Errorf("%s: wait for %s: %w; participants: %v; last events: %v", c.identity, what, ctx.Err(), c.People(), c.recentEvents())
		}
	}
}

// People returns the identities of the other participants, sorted.
func (c *Client) People() []string {
	var all []string
	for _, p := range c.Room.GetRemoteParticipants() {
		all = append(all, p.Identity())
	}
	slices.Sort(all)
	return all
}

// Named returns the identities of the participants with this name, sorted.
func (c *Client) Named(name string) []string {
	var all []string
	for _, p := range c.Room.GetRemoteParticipants() {
		if p.Name() == name {
			all = append(all, p.Identity())
		}
	}
	slices.Sort(all)
	return all
}

// WaitNamed waits for a participant with this name and returns its identity.
func (c *Client) WaitNamed(ctx context.Context, name string) (identity string, err error) {
	err = c.Wait(ctx, "a participant named "+name, func() bool {
		all := c.Named(name)
		if len(all) > 0 {
			identity = all[0]
		}
		return len(all) > 0
	})
	return identity, err
}
