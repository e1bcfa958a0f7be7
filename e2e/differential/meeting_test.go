//go:build long && !race

package differential

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"google.golang.org/protobuf/proto"

	"dragoman/cluster/livekit/livekittest"
)

// client is an SDK that has joined a room.
type client interface {
	do(s step) error
	report() (report, error)
	close()
}

// joinFunc connects a client, which must be closed even after an error.
type joinFunc func(ctx context.Context, url, token string, s step) (client, error)

// report is what an SDK shows to its application.
type report struct {
	Participants   []*livekit.ParticipantInfo // the client itself is the first
	Metadata       string
	Receives, Data []string
	Reconnects     int
	Ended          string // the reason
}

// attendee is the latest client of an identity.
type attendee struct {
	client
	line *line
	sid  string // at the join
}

// meeting plays a sequence in one room.
type meeting struct {
	*sequence
	t         *testing.T
	room      string
	near, far string // the server URLs of a and b, and of c
	hooks     *webhooks
	join      joinFunc
	attendees map[string]*attendee
	sids      map[string]string // the first track name of each sid, and the reverse
	received  *sync.Map
	cleanup   []func()
}

func (m *meeting) close() {
	for _, f := range slices.Backward(m.cleanup) {
		f()
	}
}

func (m *meeting) urlOf(who string) string {
	if who == "c" {
		return m.far
	}
	return m.near
}

func roomService(url string) *lksdk.RoomServiceClient {
	return lksdk.NewRoomServiceClient(url, livekittest.Key, livekittest.Secret)
}

// play makes the call of a step. After a cut, it waits until the client has reconnected.
func (m *meeting) play(ctx context.Context, s step) error {
	if s.Cut == "" {
		return m.call(ctx, s)
	}
	victim := m.attendees[s.Cut]
	before, _ := victim.report()
	restore := victim.line.cut(s.Silent)
	<-time.After(pollTime)
	err := m.call(ctx, s)
	<-time.After(quietTime)
	restore()
	return cmp.Or(err, poll(func() error {
		if r, err := victim.report(); err != nil || r.Reconnects == before.Reconnects {
			return cmp.Or(err, fmt.Errorf("%s has not reconnected", s.Cut))
		}
		return nil
	}))
}

func (m *meeting) call(ctx context.Context, s step) error {
	switch {
	case s.Do == "join":
		return m.connect(ctx, s)
	case s.Do == "leave":
		m.attendees[s.Who].close()
		delete(m.attendees, s.Who)
		return nil
	case s.Do == strings.ToLower(s.Do):
		return m.attendees[s.Who].do(s)
	case m.federated && (s.Do == "UpdateRoomMetadata" || s.Do == "SendData" && !s.On):
		return nil // these do not cross
	case m.federated: // only its own server knows the client's identity
		return m.callService(ctx, roomService(m.urlOf(s.Who)), s)
	}
	return m.callService(ctx, roomService(m.near), s)
}

func (m *meeting) connect(ctx context.Context, s step) error {
	grant := &auth.VideoGrant{RoomJoin: true, Room: m.room, Hidden: s.Hidden, CanUpdateOwnMetadata: new(true)}
	token, err := auth.NewAccessToken(livekittest.Key, livekittest.Secret).SetIdentity(s.Who).SetName(s.Who).SetVideoGrant(grant).ToJWT()
	if err != nil {
		return err
	}
	l := &line{target: m.urlOf(s.Who), goSDK: !m.browser, trace: func(msg proto.Message) {
		if *trace {
			m.t.Logf("%s %s %s %T %v", time.Now().Format("05.000"), m.room, s.Who, msg, msg)
		}
	}}
	l.Server = httptest.NewServer(l)
	c, err := m.join(ctx, l.url(), token, s)
	if m.cleanup = append(m.cleanup, l.Close, c.close); err != nil {
		return err
	}
	r, err := c.report()
	if err == nil {
		m.attendees[s.Who] = &attendee{c, l, r.Participants[0].Sid}
	}
	return err
}

func (m *meeting) callService(ctx context.Context, api *lksdk.RoomServiceClient, s step) (err error) {
	switch sid := m.sids[m.scopeOf(s.Who)+s.Track]; s.Do {
	case "RemoveParticipant":
		_, err = api.RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: m.room, Identity: s.Who})
	case "MutePublishedTrack":
		_, err = api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: m.room, Identity: s.Who, TrackSid: sid, Muted: true})
	case "UpdateSubscriptions":
		_, err = api.UpdateSubscriptions(ctx, &livekit.UpdateSubscriptionsRequest{Room: m.room, Identity: s.Who, TrackSids: []string{sid}, Subscribe: s.On})
	case "UpdatePermission":
		p := &livekit.ParticipantPermission{
			CanPublish: s.Text != "publish", CanSubscribe: s.Text != "subscribe", CanPublishData: s.Text != "data", CanUpdateMetadata: s.Text != "metadata", Hidden: s.Hidden,
		}
		if s.Text == "sources" {
			p.CanPublishSources = []livekit.TrackSource{livekit.TrackSource_MICROPHONE}
		}
		_, err = api.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{Room: m.room, Identity: s.Who, Permission: p})
	case "UpdateParticipant":
		_, err = api.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{
			Room: m.room, Identity: s.Who, Name: s.Who + s.Text, Metadata: s.Text, Attributes: map[string]string{"shared": s.Text},
		})
	case "UpdateRoomMetadata":
		_, err = api.UpdateRoomMetadata(ctx, &livekit.UpdateRoomMetadataRequest{Room: m.room, Metadata: s.Text})
	case "SendData":
		q := &livekit.SendDataRequest{Room: m.room, Data: []byte(s.Text), Topic: new("test")}
		if s.On {
			q.DestinationIdentities = []string{s.Who}
		}
		_, err = api.SendData(ctx, q)
	case "DeleteRoom":
		_, err = api.DeleteRoom(ctx, &livekit.DeleteRoomRequest{Room: m.room})
	}
	return err
}

// scopeOf names the side of a federation on which a client is.
func (m *meeting) scopeOf(who string) string {
	if m.federated && who == "c" {
		return "far "
	}
	return ""
}

// facts holds observations in a form that does not depend on the server.
type facts map[string]string

// observe returns what the clients and the webhooks report, and optionally RoomService and the counts.
func (m *meeting) observe(ctx context.Context, lists, counts bool) (facts, error) {
	f, viewers := m.hooks.facts(m.room), map[bool]string{}
	for _, who := range slices.Sorted(maps.Keys(m.attendees)) {
		a, key := m.attendees[who], "client "+who
		r, err := a.report()
		if err != nil {
			return nil, err
		}
		if f[key+" ended"] = r.Ended; r.Ended != "" {
			continue
		}
		viewers[who == "c"] = who
		f[key+" keeps its sid"] = fmt.Sprint(r.Participants[0].Sid == a.sid)
		f[key+" room metadata"], f[key+" data"] = r.Metadata, strings.Join(r.Data, ", ")
		for _, track := range r.Receives {
			f[key+" receives "+track] = "true"
			m.received.Store(sourceOf(track), true)
		}
		m.addParticipants(f, key, who, r.Participants)
		if counts {
			f.addCounts(key, a.line.room.Load())
		}
	}
	if !lists {
		return f, nil
	}
	for _, who := range viewers {
		api, key := roomService(m.urlOf(who)), "RoomService of "+who
		list, err := api.ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: m.room})
		if err != nil {
			return nil, err
		}
		m.addParticipants(f, key, who, list.Participants)
		if counts {
			rooms, err := api.ListRooms(ctx, &livekit.ListRoomsRequest{Names: []string{m.room}})
			if err != nil {
				return nil, err
			}
			for _, room := range rooms.Rooms {
				f[key+" room metadata"] = room.Metadata
				f.addCounts(key, room)
			}
		}
	}
	return f, nil
}

func (f facts) addCounts(key string, room *livekit.Room) {
	f[key+" counts participants"], f[key+" counts publishers"] = fmt.Sprint(room.GetNumParticipants()), fmt.Sprint(room.GetNumPublishers())
}

// addParticipants recognizes participants by the first letter of their name, because a federation changes identities.
// It appends to the facts, so that a duplicate shows.
func (m *meeting) addParticipants(f facts, prefix, viewer string, all []*livekit.ParticipantInfo) {
	scope := m.scopeOf(viewer)
	for _, p := range all {
		if m.federated && p.GetPermission().GetHidden() {
			continue
		}
		who := fmt.Sprintf("%.1s", p.Name)
		key, attributes := prefix+" sees "+who, maps.Clone(p.Attributes)
		maps.DeleteFunc(attributes, func(name, _ string) bool { return m.federated && strings.HasPrefix(name, "bridge.") })
		f[key] += fmt.Sprintf("%s metadata=%s %v", p.Name, p.Metadata, attributes)
		for _, t := range p.Tracks {
			m.sids[t.Sid], m.sids[scope+t.Name] = cmp.Or(m.sids[t.Sid], t.Name), cmp.Or(m.sids[scope+t.Name], t.Sid)
			ownSID := m.sids[t.Sid] == t.Name && (m.sids[scope+t.Name] == t.Sid || m.scopeOf(who) != scope)
			f[key+" with "+t.Name] += fmt.Sprintf("%s %s muted=%t own sid=%t", t.Type, t.Source, t.Muted, ownSID)
			if m.scopeOf(who) != scope { // the federation restarts when a side was empty
				m.sids[scope+t.Name] = t.Sid
			}
		}
		if m.scopeOf(who) != scope {
			key += " far"
		}
		f[key+" permission"] = p.Permission.String()
	}
}
