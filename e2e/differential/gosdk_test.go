//go:build long && !race

package differential

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"dragoman/cluster/livekit/quiet"
)

// A track sends one packet each packetTime, even while it is muted. The payload ends with marker and the track's name.
const (
	packetTime = 120 * time.Millisecond
	marker     = "track:"
)

// goClient is a client on the Go SDK.
type goClient struct {
	room *lksdk.Room
	ctx  context.Context
	stop func()

	mu      sync.Mutex
	events  report
	packets map[string]time.Time // the latest of each track
}

func joinGo(ctx context.Context, url, token string, s step) (client, error) {
	c := &goClient{packets: map[string]time.Time{}}
	c.ctx, c.stop = context.WithCancel(ctx)
	c.room = lksdk.NewRoom(&lksdk.RoomCallback{
		OnDisconnectedWithReason: func(why lksdk.DisconnectionReason) { c.locked(func() { c.events.Ended = string(why) }) },
		OnReconnected:            func() { c.locked(func() { c.events.Reconnects++ }) },
		ParticipantCallback: lksdk.ParticipantCallback{
			OnTrackSubscribed: func(t *webrtc.TrackRemote, pub *lksdk.RemoteTrackPublication, _ *lksdk.RemoteParticipant) {
				go c.receive(t, pub.Name())
			},
			OnDataPacket: c.onData,
		},
	})
	options := []lksdk.ConnectOption{
		lksdk.WithAutoSubscribe(!s.Manual), lksdk.WithDisableRegionDiscovery(), lksdk.WithDisableTURN(), lksdk.WithLogger(quiet.Logger()),
		lksdk.WithConnectTimeout(settleTime), lksdk.WithInterceptors([]interceptor.Factory{}),
		lksdk.WithCodecs([]livekit.Codec{{Mime: webrtc.MimeTypeOpus}, {Mime: webrtc.MimeTypeVP8}}),
	}
	if s.Single {
		options = append(options, lksdk.WithSinglePeerConnection())
	}
	return c, c.room.JoinWithContextAndToken(c.ctx, url, token, options...)
}

func (c *goClient) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *goClient) close() {
	c.room.Disconnect()
	c.stop()
}

func (c *goClient) onData(p lksdk.DataPacket, from lksdk.DataReceiveParams) {
	if u, ok := p.(*lksdk.UserDataPacket); ok && u.Topic == "test" {
		text := string(u.Payload)
		if from.Sender != nil {
			text += " from " + from.Sender.Name()
		}
		c.locked(func() { c.events.Data = append(c.events.Data, text) })
	}
}

func (c *goClient) receive(t *webrtc.TrackRemote, name string) {
	for buf := make([]byte, 1500); ; {
		n, _, err := t.Read(buf)
		if err != nil {
			return
		}
		if _, content, ok := strings.Cut(string(buf[:n]), marker); ok {
			if content != name {
				content += " as " + name
			}
			c.locked(func() { c.packets[content] = time.Now() })
		}
	}
}

func (c *goClient) publish(name string) error {
	o := &lksdk.TrackPublicationOptions{Name: name, Source: livekit.TrackSource(livekit.TrackSource_value[strings.ToUpper(sourceOf(name))])}
	mime, header := webrtc.MimeTypeOpus, "\xf8"
	if o.Source == livekit.TrackSource_CAMERA || o.Source == livekit.TrackSource_SCREEN_SHARE {
		mime, header = webrtc.MimeTypeVP8, "\x10\x02\x00\x9d\x01\x2a\x40\x00\x30\x00" // a key frame (RFC 6386, 9.1)
		o.VideoWidth, o.VideoHeight = 64, 48
	}
	track, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: mime}, name, name)
	if err != nil {
		return err
	}
	go func() {
		for tick := time.Tick(packetTime); c.ctx.Err() == nil; <-tick {
			track.WriteSample(media.Sample{Data: []byte(header + marker + name), Duration: packetTime})
		}
	}()
	_, err = c.room.LocalParticipant.PublishTrack(track, o)
	return err
}

func (c *goClient) participants() []lksdk.Participant {
	all := []lksdk.Participant{c.room.LocalParticipant}
	for _, p := range c.room.GetRemoteParticipants() {
		all = append(all, p)
	}
	return all
}

func (c *goClient) do(s step) error {
	var local *lksdk.LocalTrackPublication
	var remote *lksdk.RemoteTrackPublication
	var to []string
	for _, p := range c.participants() {
		if s.To != "" && strings.HasPrefix(p.Name(), s.To) {
			to = []string{p.Identity()}
		}
		for _, pub := range p.TrackPublications() {
			if pub.Name() == s.Track {
				local, _ = pub.(*lksdk.LocalTrackPublication)
				remote, _ = pub.(*lksdk.RemoteTrackPublication)
			}
		}
	}
	if s.Track != "" && s.Do != "publish" && local == nil && remote == nil {
		return fmt.Errorf("the client does not know %s", s.Track)
	}
	switch me := c.room.LocalParticipant; s.Do {
	case "publish":
		return c.publish(s.Track)
	case "unpublish":
		return me.UnpublishTrack(local.SID())
	case "mute":
		local.SetMuted(!local.IsMuted())
	case "subscribe":
		remote.SetSubscribed(s.On) // fails during a cut
	case "enable":
		remote.SetEnabled(s.On)
	case "allow":
		me.SetSubscriptionPermission(&livekit.SubscriptionPermission{
			AllParticipants: s.On, TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: s.To, AllTracks: true}},
		})
	case "name":
		me.SetName(s.Who + s.Text)
	case "metadata":
		me.SetMetadata(s.Text)
	case "attribute":
		me.SetAttributes(map[string]string{"own": s.Text, "shared": ""})
	case "data":
		go me.PublishDataPacket(&lksdk.UserDataPacket{Payload: []byte(s.Text), Topic: "test"}, lksdk.WithDataPublishReliable(true), lksdk.WithDataPublishDestination(to))
	}
	return nil
}

func (c *goClient) report() (r report, _ error) {
	c.locked(func() {
		r = c.events
		r.Data = slices.Clone(r.Data)
		for name, at := range c.packets {
			if time.Since(at) < 4*packetTime {
				r.Receives = append(r.Receives, name)
			}
		}
	})
	r.Metadata = c.room.Metadata()
	for _, p := range c.participants() {
		i := &livekit.ParticipantInfo{Sid: p.SID(), Name: p.Name(), Metadata: p.Metadata(), Attributes: p.Attributes(), Permission: p.Permissions()}
		for _, pub := range p.TrackPublications() {
			i.Tracks = append(i.Tracks, &livekit.TrackInfo{Sid: pub.SID(), Name: pub.Name(), Type: pub.Kind().ProtoType(), Source: pub.Source(), Muted: pub.IsMuted()})
		}
		r.Participants = append(r.Participants, i)
	}
	return r, nil
}
