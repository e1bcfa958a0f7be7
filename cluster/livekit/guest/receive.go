package guest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"dragoman/media/synth"
)

// flowKey identifies a track source of a remote participant.
type flowKey struct {
	identity string
	source   livekit.TrackSource
}

// Flow holds the receive statistics for one source of a remote participant.
type Flow struct {
	synth.Stats          // since the latest subscription
	Subscriptions int    // total, across all tracks of this source
	SID           string // of the track
	Ended         bool   // the track has ended
}

// keyGap is the minimum interval of key frame requests.
const keyGap = 500 * time.Millisecond

// receive reads a track until it ends.
func (c *Client) receive(t *webrtc.TrackRemote, pub *lksdk.RemoteTrackPublication, p *lksdk.RemoteParticipant) {
	at := flowKey{p.Identity(), pub.Source()}
	var nth int
	begun := false
	c.update(func() {
		if c.over.Load() {
			return
		}
		begun = true
		c.wg.Add(1)
		f := c.flows[at]
		if f == nil {
			f = &Flow{}
			c.flows[at] = f
		}
		f.Subscriptions++
		nth = f.Subscriptions
		f.Stats, f.SID, f.Ended = synth.Stats{Level: 127}, pub.SID(), false
	})
	if !begun {
		return
	}
	go func() {
		defer c.wg.Done()
		c.read(t, pub, p, func(change func(f *Flow)) {
			c.update(func() {
				if f := c.flows[at]; f.Subscriptions == nth { // ignore updates from a superseded subscription
					change(f)
				}
			})
		})
	}()
}

func (c *Client) read(t *webrtc.TrackRemote, pub *lksdk.RemoteTrackPublication, p *lksdk.RemoteParticipant, update func(func(*Flow))) {
	defer update(func(f *Flow) { f.Ended = true })
	_, codec, _ := strings.Cut(t.Codec().MimeType, "/")
	in := synth.NewReceiver(pub.SID(), t.Kind().String(), codec, levelID(pub.Receiver()))
	in.OnAudio = c.o.Media.OnAudio
	if t.Kind() == webrtc.RTPCodecTypeVideo {
		p.WritePLI(t.SSRC())
	}
	buf, asked := make([]byte, 1600), time.Now()
	for {
		n, _, err := t.Read(buf)
		if err != nil {
			return
		}
		packet := &rtp.Packet{}
		if packet.Unmarshal(append([]byte(nil), buf[:n]...)) != nil {
			continue
		}
		clearPadding(packet)
		frames := in.Stats().Frames
		in.Push(packet, time.Now())
		if now := in.Stats(); c.o.Delay != nil && now.Frames > frames {
			c.o.Delay(time.Since(now.Last.Sent))
		}
		update(func(f *Flow) { f.Stats = in.Stats() })
		if now := time.Now(); needsKeyFrame(in) && now.Sub(asked) > keyGap {
			asked = now
			p.WritePLI(t.SSRC())
		}
	}
}

// needsKeyFrame reports whether a decoder would request a key frame: it is stuck, or the first key frame did not
// belong to the frames that follow.
func needsKeyFrame(in *synth.Receiver) bool {
	s := in.Stats()
	return in.Stuck() || s.Frames == 0 && s.Foreign > 0 && s.Undecodable > 0
}

// levelID returns the ID of the audio level header extension, or 0.
func levelID(r *webrtc.RTPReceiver) uint8 {
	if r == nil {
		return 0
	}
	for _, x := range r.GetParameters().HeaderExtensions {
		if x.URI == sdp.AudioLevelURI {
			return uint8(x.ID)
		}
	}
	return 0
}

// Received returns the receive statistics for a participant's source.
func (c *Client) Received(identity string, src livekit.TrackSource) Flow {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.flows[flowKey{identity, src}]; f != nil {
		return *f
	}
	return Flow{}
}

// Track returns the server's information about a participant's track, or nil.
func (c *Client) Track(identity string, src livekit.TrackSource) *livekit.TrackInfo {
	if pub := c.publication(identity, src); pub != nil {
		return pub.TrackInfo()
	}
	return nil
}

func (c *Client) publication(identity string, src livekit.TrackSource) *lksdk.RemoteTrackPublication {
	p := c.Room.GetParticipantByIdentity(identity)
	if p == nil {
		return nil
	}
	pub, ok := p.GetTrackPublication(src).(*lksdk.RemoteTrackPublication)
	if !ok {
		return nil
	}
	return pub
}

// Subscribe subscribes to or unsubscribes from a participant's source.
func (c *Client) Subscribe(identity string, src livekit.TrackSource, on bool) error {
	pub := c.publication(identity, src)
	if pub == nil {
		return fmt.Errorf("%s does not publish %v", identity, src)
	}
	return pub.SetSubscribed(on)
}

// SetQuality selects a layer of a participant's video.
func (c *Client) SetQuality(identity string, src livekit.TrackSource, q livekit.VideoQuality) error {
	pub := c.publication(identity, src)
	if pub == nil {
		return fmt.Errorf("%s does not publish %v", identity, src)
	}
	return pub.SetVideoQuality(q)
}

// WritePLI requests a key frame of a participant's video.
func (c *Client) WritePLI(identity string, src livekit.TrackSource) error {
	pub := c.publication(identity, src)
	if pub == nil || pub.TrackRemote() == nil {
		return fmt.Errorf("%v of %s is not received", src, identity)
	}
	c.Room.GetParticipantByIdentity(identity).WritePLI(pub.TrackRemote().SSRC())
	return nil
}

// since returns the increase of a counter, which restarts with each subscription.
func since(before, now Flow, count func(Flow) int) int {
	if before.Subscriptions != now.Subscriptions {
		return count(now)
	}
	return count(now) - count(before)
}

// WaitVideo waits for n more frames of a participant's video.
func (c *Client) WaitVideo(ctx context.Context, identity string, src livekit.TrackSource, n int) error {
	before := c.Received(identity, src)
	return c.waitFlow(ctx, fmt.Sprintf("%d frames of %v of %s", n, src, identity), identity, src, func(f Flow) bool {
		return since(before, f, func(f Flow) int { return f.Frames }) >= n
	})
}

// WaitLayer waits for frames of one layer of a participant's video. Layer 0 is the lowest.
func (c *Client) WaitLayer(ctx context.Context, identity string, src livekit.TrackSource, layer uint8) error {
	return c.waitFlow(ctx, fmt.Sprintf("layer %d of %s", layer, identity), identity, src, func(f Flow) bool {
		return f.Frames > 0 && f.Last.Layer == layer
	})
}

// WaitSound waits for non-silent audio from a participant.
func (c *Client) WaitSound(ctx context.Context, identity string, src livekit.TrackSource) error {
	before := c.Received(identity, src)
	return c.waitFlow(ctx, fmt.Sprintf("audio of %v of %s", src, identity), identity, src, func(f Flow) bool {
		return since(before, f, func(f Flow) int { return f.Loud }) >= 5
	})
}

func (c *Client) waitFlow(ctx context.Context, what, identity string, src livekit.TrackSource, met func(f Flow) bool) error {
	err := c.Wait(ctx, what, func() bool { return met(c.Received(identity, src)) })
	if err != nil {
		return fmt.Errorf("%w; got %+v", err, c.Received(identity, src))
	}
	return nil
}

// WaitQuiet waits until a participant's source has delivered no video frame and no non-silent audio for d.
func (c *Client) WaitQuiet(ctx context.Context, identity string, src livekit.TrackSource, d time.Duration) error {
	loud := func(f Flow) int { return f.Loud + f.Frames }
	last := c.Received(identity, src)
	timer := time.NewTimer(d)
	defer timer.Stop()
	for {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if now := c.Received(identity, src); since(last, now, loud) != 0 {
			last = now
			timer.Reset(d)
		}
		select {
		case <-changed:
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("wait for silence of %s: %w", identity, ctx.Err())
		}
	}
}

// clearPadding removes the zeros that a LiveKit server sends as the payload of a padding packet. The server sends such
// packets until a track starts, and the last one can arrive within the first frame.
func clearPadding(p *rtp.Packet) {
	if p.Padding && !slices.ContainsFunc(p.Payload, func(b byte) bool { return b != 0 }) {
		p.Payload = nil
	}
}
