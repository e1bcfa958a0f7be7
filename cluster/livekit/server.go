package livekit

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/cluster/livekit/quiet"
	"dragoman/media/inbound"
)

// Connection timeouts. Reconnects back off exponentially from minBackoff to maxBackoff.
const (
	connectTime = 5 * time.Second
	apiTime     = 5 * time.Second
	minBackoff  = time.Second
	maxBackoff  = 30 * time.Second
	outageRetry = 4 * time.Second  // replaces maxBackoff while the server is unreachable
	refusedTime = 30 * time.Second // before retrying a server that refused the connection
)

// maxConcurrentJoins limits the concurrent connection attempts to a server.
const maxConcurrentJoins = 10

// server is one LiveKit server.
type server struct {
	Settings
	inbound inbound.Link // shared by the views of all rooms
	rooms   livekit.RoomService
	http    *http.Transport
	joins   chan struct{} // semaphore for connection attempts; capacity maxConcurrentJoins
	puppets atomic.Int64  // number of puppets, limited by MaxPuppets
	count   *counts
	log     *slog.Logger
	// source is the local address of the latest connection. The next one gathers no other ICE candidate. It is nil
	// after a failure, and if the server is reached only through STUN, TURN or TCP.
	source atomic.Pointer[net.IP]
	// needsTCP is set from a connection without media until one that uses UDP.
	needsTCP atomic.Bool

	exporter *exporter // nil without a media engine
}

func newServer(s Settings, count *counts, log *slog.Logger) *server {
	n := &server{
		Settings: s, count: count, log: log.With("livekit", s.Name), joins: make(chan struct{}, maxConcurrentJoins),
		http: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConns: 4, IdleConnTimeout: 30 * time.Second, ResponseHeaderTimeout: apiTime},
	}
	n.rooms = livekit.NewRoomServiceProtobufClient(httpURL(s.apiURL()), signer{n})
	return n
}

func httpURL(u string) string {
	if rest, ok := strings.CutPrefix(u, "ws"); ok {
		return "http" + rest
	}
	return u
}

// signer is the API's HTTP client. It adds an admin token for the request's room.
type signer struct{ s *server }

// roomKey is the context key for the LiveKit room that a request concerns.
type roomKey struct{}

// Do implements livekit.HTTPClient.
func (s signer) Do(r *http.Request) (*http.Response, error) {
	remote, _ := r.Context().Value(roomKey{}).(string)
	token, err := s.s.token(identity{grant: auth.VideoGrant{RoomAdmin: true, Room: remote}, attrs: map[string]string{bridge.AppAttrFederation: "true"}})
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+string(token))
	return (&http.Client{Transport: s.s.http, Timeout: apiTime}).Do(r)
}

// callAPI runs an API call for a LiveKit room. The returned error contains no secret.
func (s *server) callAPI(ctx context.Context, remote string, f func(context.Context, livekit.RoomService) error) error {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, roomKey{}, remote), apiTime)
	defer cancel()
	return s.scrub(f(ctx, s.rooms), "")
}

// list returns the participants of a LiveKit room, by identity.
func (s *server) list(ctx context.Context, remote string) (all map[string]*livekit.ParticipantInfo, err error) {
	err = s.callAPI(ctx, remote, func(ctx context.Context, api livekit.RoomService) error {
		answer, err := api.ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: remote})
		all = make(map[string]*livekit.ParticipantInfo, len(answer.GetParticipants()))
		for _, p := range answer.GetParticipants() {
			if p.State != livekit.ParticipantInfo_DISCONNECTED {
				all[p.Identity] = p
			}
		}
		return err
	})
	return all, err
}

// dial joins a LiveKit room. listen, if not nil, returns the option for receiving chat. The returned error
// contains no secret.
func (s *server) dial(
	ctx context.Context, who identity, cb *lksdk.RoomCallback, listen func(*lksdk.Room) lksdk.ConnectOption, more ...lksdk.ConnectOption,
) (*lksdk.Room, error) {
	select {
	case s.joins <- struct{}{}:
		defer func() { <-s.joins }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	token, err := s.token(who)
	if err != nil {
		return nil, err
	}
	room := lksdk.NewRoom(cb)
	tuner := &transportTuner{room: room, source: s.source.Load(), detach: listen != nil, exporter: s.exporter}
	triesTCP, started := s.needsTCP.Load(), time.Now()
	tuner.tcp.enabled = triesTCP
	hook := &sdkhook.Hook{Logger: quiet.Logger(), Room: room, Tune: tuner.tune}
	room.SetLogger(hook) // the default logger would log tokens
	options := []lksdk.ConnectOption{
		lksdk.WithAutoSubscribe(false), lksdk.WithDisableRegionDiscovery(), lksdk.WithConnectTimeout(connectTime),
		lksdk.WithLogger(hook),
	}
	if listen != nil {
		options = append(options, listen(room), lksdk.WithIncludeDefaultInterceptors(true))
	}
	if s.DisableTURN {
		options = append(options, lksdk.WithDisableTURN())
	}
	ctx, cancel := context.WithTimeout(ctx, 2*connectTime)
	defer cancel()
	if err := room.JoinWithContextAndToken(ctx, s.URL, string(token), append(options, more...)...); err != nil {
		s.source.Store(nil)
		why := room.DisconnectReason()
		sdkhook.Disconnect(room)
		if why == livekit.DisconnectReason_PARTICIPANT_REMOVED {
			return nil, errRemoved
		}
		s.count.refused.Add(1)
		if errors.Is(err, lksdk.ErrConnectionTimeout) {
			s.needsTCP.Store(true)
		}
		return nil, s.classifyDialError(err, token, time.Since(started), triesTCP)
	}
	s.source.Store(sourceAddress(room))
	s.needsTCP.Store(mediaPath(room) == bridge.PathTCP)
	s.count.joins.Add(1)
	return room, nil
}

// errRemoved is the error of a puppet that was removed from the LiveKit room, possibly while it was connecting.
var errRemoved = bridge.Errorf(bridge.Forbidden, "the participant was removed from the LiveKit room")

// maxErrorText is the maximum length of a reported error, in bytes.
const maxErrorText = 300

// scrub redacts secrets in an error and truncates it.
func (s *server) scrub(err error, token bridge.Secret) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for _, secret := range []bridge.Secret{token, s.Secret, s.Key} {
		if secret != "" {
			text = strings.ReplaceAll(text, string(secret), "[redacted]")
		}
	}
	if len(text) > maxErrorText {
		text = text[:maxErrorText] + "…"
	}
	return errors.New(strings.ToValidUTF8(text, "?"))
}

// isRefusal reports whether err means that the server refused the connection, as opposed to being unreachable.
func isRefusal(err error) bool {
	text := strings.ToLower(err.Error())
	for _, sign := range []string{"401", "403", "404", "unauthorized", "permission", "not allowed", "invalid token", "does not exist"} {
		if strings.Contains(text, sign) {
			return true
		}
	}
	return false
}

// backoff is an exponential retry backoff.
type backoff struct{ last time.Duration }

// next doubles the backoff and returns a random duration between half and all of it.
func (b *backoff) next(err error) time.Duration {
	b.last = min(cmp.Or(2*b.last, minBackoff), maxBackoff)
	if isUnreachable(err) {
		b.last = min(b.last, outageRetry)
	} else if err != nil && isRefusal(err) {
		b.last = refusedTime
	}
	return b.last/2 + rand.N(b.last/2)
}

func (b *backoff) reset() { b.last = 0 }

// reservePuppet reserves a puppet slot. It reports false if MaxPuppets is reached.
func (s *server) reservePuppet() bool {
	if s.puppets.Add(1) > int64(s.MaxPuppets) {
		s.puppets.Add(-1)
		return false
	}
	return true
}

func (s *server) releasePuppet() { s.puppets.Add(-1) }

// signal does a non-blocking send on a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
