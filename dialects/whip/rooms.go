package whip

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// The path prefixes of the rooms' endpoints.
const (
	publishPrefix = "/whip/"
	playPrefix    = "/whep/"
)

// Path returns the escaped path of a room's endpoint for publishing or for playing.
func Path(room bridge.RoomID, play bool) string {
	if play {
		return playPrefix + url.PathEscape(string(room))
	}
	return publishPrefix + url.PathEscape(string(room))
}

// Handler serves /whip/ROOM and /whep/ROOM, and passes all other requests to next.
func (s *Service) Handler(next http.Handler) http.Handler {
	publish := s.Endpoint(func(r *http.Request) (dialects.WHIPSession, error) { return s.admit(r, publishPrefix) })
	play := s.Endpoint(func(r *http.Request) (dialects.WHIPSession, error) { return s.admit(r, playPrefix) })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, publishPrefix):
			publish.ServeHTTP(w, r)
		case strings.HasPrefix(r.URL.Path, playPrefix):
			play.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// admit verifies the stream key of a request to a room's endpoint.
func (s *Service) admit(r *http.Request, prefix string) (d dialects.WHIPSession, err error) {
	room, err := bridge.Normalize(s.roomName(r, prefix))
	if err != nil {
		return d, err
	}
	if room.Internal() {
		return d, bridge.Errorf(bridge.BadRequest, "a room name must not contain *")
	}
	query := r.URL.Query()
	d = dialects.WHIPSession{Path: Path(room, prefix == playPrefix), Play: prefix == playPrefix}
	if err := parseFeed(&d, query); err != nil {
		return d, err
	}
	d.Join = joinRequest(room, d.Play)
	d.Join.Remote = dialects.Remote(r)
	if s.env.Dev {
		d.Join.Create = &bridge.Spec{Creator: bridge.Creator{Remote: d.Join.Remote}}
		if !s.hasKey(r) {
			return s.asGuest(d, query)
		}
	}
	d.Key, err = s.VerifyKey(r, dialects.StreamKey(r), func(k persist.StreamKey) bool { return k.Dialect == "" && k.Room == room && k.Play == d.Play })
	d.Source, d.Join.Name = d.Key.Source, cmp.Or(d.Key.Name, d.Join.Name)
	d.Join.User, d.Join.Grant = bridge.UserID(Name+":"+d.Key.ID.String()), d.Key.Grant()
	if d.Play {
		d.Join.ListedAs = s.participantOf(d.Key.ID)
	} else { // encoders reconnect without a DELETE, so the new session replaces the old one
		d.Join.ID = s.participantOf(d.Key.ID)
	}
	return d, err
}

// participantOf returns the ID under which a room lists the encoder or the players of a key. It is the same on all nodes.
func (s *Service) participantOf(key bridge.UUID) bridge.ParticipantID {
	sealed := s.env.IDs.Seal(key, Name, "participant")
	id, _ := bridge.ParticipantIDFrom(sealed[len(key):])
	return id
}

// roomName returns the room in a request's path. A trailing slash is part of it only if the slash is escaped, or the
// request has the key of such a room.
func (s *Service) roomName(r *http.Request, prefix string) string {
	name := strings.TrimPrefix(r.URL.Path, prefix)
	if !strings.HasSuffix(r.URL.EscapedPath(), "/") {
		return name
	}
	if k, err := s.opts.Keys.Find(r.Context(), dialects.StreamKey(r)); err == nil && string(k.Room) == name {
		return name
	}
	return strings.TrimSuffix(name, "/")
}

// parseFeed reads the query parameters that select a player's media.
func parseFeed(d *dialects.WHIPSession, query url.Values) error {
	if d.Only = query.Get("participant"); len(d.Only) > bridge.MaxName {
		return bridge.Errorf(bridge.BadRequest, "the participant parameter is longer than %d bytes", bridge.MaxName)
	}
	names := bridge.CodecNames(bridge.Video)
	if d.Codec = strings.ToUpper(query.Get("codec")); d.Play && d.Codec != "" && !slices.Contains(names, d.Codec) {
		return bridge.Errorf(bridge.BadRequest, "the codec parameter must be one of %s", strings.Join(names, ", "))
	}
	switch d.Layout = bridge.Layout(query.Get("layout")); {
	case !d.Play || d.Layout == "":
	case d.Layout != bridge.GridLayout && d.Layout != bridge.SpeakerLayout:
		return bridge.Errorf(bridge.BadRequest, "the layout parameter must be grid or speaker")
	case d.Codec != "" && !slices.Contains(bridge.PictureCodecs(), d.Codec):
		return bridge.Errorf(bridge.BadRequest, "with the layout parameter, the codec must be %s", strings.Join(bridge.PictureCodecs(), " or "))
	}
	return nil
}

// hasKey reports whether a client means to use a stream key. A Basic password may be that of a proxy instead. A key
// at the end of the path would become a room's name.
func (s *Service) hasKey(r *http.Request) bool {
	exists := func(secret bridge.Secret) bool {
		_, err := s.opts.Keys.Find(r.Context(), secret)
		return err == nil
	}
	return dialects.BearerToken(r) != "" || exists(dialects.StreamKey(r)) || exists(bridge.Secret(path.Base(r.URL.Path)))
}

// joinRequest returns the join of an encoder or a player, with only the permissions that it can use.
func joinRequest(room bridge.RoomID, play bool) bridge.JoinRequest {
	req := bridge.JoinRequest{
		Room: room, Dialect: Name, Name: "Stream", Shows: bridge.NoUnmuteSignal,
		Grant: bridge.Grant{Role: bridge.Speaker, Without: bridge.Listener.Permissions()},
	}
	if play {
		req.Name, req.Grant.Role, req.Grant.Without = "Viewer", bridge.Listener, req.Grant.Without&^bridge.Subscribing
	}
	return req
}

// asGuest completes a session without a stream key, for development mode. The room's passwords apply to it.
func (s *Service) asGuest(d dialects.WHIPSession, query url.Values) (dialects.WHIPSession, error) {
	d.Join.Kind, d.Join.Name = bridge.Guest, cmp.Or(query.Get("name"), d.Join.Name)
	if d.Play { // the user gives no rights, but lets a ban refuse all of these players
		d.Join.ListedAs, d.Join.User, d.Join.AsGuest = s.participantOf(bridge.UUID{}), Name+":guests", true
	}
	switch query.Get("source") {
	case "", "camera":
	case "screen":
		d.Source = bridge.Screen
	default:
		return d, bridge.Errorf(bridge.BadRequest, "the source parameter must be camera or screen")
	}
	return d, nil
}
