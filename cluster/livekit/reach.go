package livekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/google/uuid"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/cluster/livekit/quiet"
)

// Reached is the result of Reach.
type Reached struct {
	Rooms int           // number of rooms on the server
	Skew  time.Duration // how far the server's clock is ahead, in whole seconds; 0 if unknown
	// Version is the server's version. It is empty if the test join failed, for example because the server does
	// not create rooms automatically.
	Version string
	Path    bridge.Path // of the test join's media connection
	// JoinError is the reason why the test join failed. NoMedia means that only its signalling worked.
	JoinError error
	NoMedia   bool
}

// Reach checks a server's API, credentials and media path without starting a node. It returns Unavailable if the server is
// unreachable or is not LiveKit, Unauthenticated if the key, the secret or a clock is wrong, and Forbidden if the
// key may not list rooms. Reached.Skew is set even if the server refuses.
func Reach(ctx context.Context, s Settings) (out Reached, err error) {
	jwt, err := auth.NewAccessToken(string(s.Key), string(s.Secret)).
		SetVideoGrant(&auth.VideoGrant{RoomList: true}).SetValidFor(time.Minute).ToJWT()
	if err != nil {
		return out, &bridge.Error{Code: bridge.Internal, Msg: "could not create a LiveKit access token", Err: err}
	}
	header := http.Header{"Authorization": {"Bearer " + jwt}}
	ctx, err = twirp.WithHTTPRequestHeaders(ctx, header)
	if err != nil {
		return out, err
	}
	clock := &skewTransport{}
	client := &http.Client{Transport: clock}
	rooms, err := livekit.NewRoomServiceProtobufClient(httpURL(s.apiURL()), client).ListRooms(ctx, &livekit.ListRoomsRequest{})
	out.Skew = clock.skew
	if err != nil {
		return out, translateAPIError(err)
	}
	out.Rooms = len(rooms.GetRooms())
	out.joinTestRoom(ctx, s)
	return out, nil
}

// joinTestRoom joins a temporary room to learn the media path, and the server's version, which the API does not report.
func (r *Reached) joinTestRoom(ctx context.Context, s Settings) {
	quiet.SDK()
	server := newServer(s, &counts{}, slog.New(slog.DiscardHandler))
	defer server.http.CloseIdleConnections()
	name := "doctor-" + uuid.NewString()
	who := identity{id: name, grant: observerGrant(name)}
	room, err := server.dial(ctx, who, lksdk.NewRoomCallback(), nil)
	if errors.Is(err, errNoUDP) {
		room, err = server.dial(ctx, who, lksdk.NewRoomCallback(), nil)
	}
	if err != nil {
		r.JoinError = err
		r.NoMedia = errors.Is(err, errNoMedia)
		return
	}
	defer sdkhook.Disconnect(room)
	r.Version = room.ServerInfo().GetVersion()
	r.Path = mediaPath(room)
}

// translateAPIError converts an API error to a bridge.Error.
func translateAPIError(err error) error {
	e, ok := errors.AsType[twirp.Error](err)
	if !ok {
		return &bridge.Error{Code: bridge.Unavailable, Msg: "the server is unreachable", Err: err}
	}
	switch e.Code() {
	case twirp.Unauthenticated:
		return bridge.Errorf(bridge.Unauthenticated, "the server rejected the API key or secret")
	case twirp.PermissionDenied:
		return bridge.Errorf(bridge.Forbidden, "the API key is not allowed to list rooms")
	case twirp.Internal:
		if cause := errors.Unwrap(err); cause != nil {
			return &bridge.Error{Code: bridge.Unavailable, Msg: "the server is unreachable", Err: cause}
		}
	}
	return &bridge.Error{Code: bridge.Unavailable, Msg: "the response is not from a LiveKit API", Err: fmt.Errorf("%s: %s", e.Code(), e.Msg())}
}

// skewTransport measures the server's clock skew from the Date header of responses.
type skewTransport struct{ skew time.Duration }

// RoundTrip implements http.RoundTripper.
func (st *skewTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	asked := time.Now()
	answer, err := t.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(answer.Header.Get("Date")); err == nil {
		here := asked.Add(time.Since(asked) / 2)
		st.skew = at.Sub(here).Truncate(time.Second) // the Date header has a resolution of one second
	}
	return answer, nil
}
