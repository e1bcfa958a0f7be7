package livekit

import (
	"crypto/rand"
	"errors"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// This file serves the media connections of another dialect's clients; see bridge.CompanionTicket. Their server has only the
// client routes, no API keys and its own signing key, so neither kind of token is valid for the other server.

// companionSources are the sources that a companion's view lists. OpenTalk does not read an empty list as "all".
const companionSources grants = 1<<livekit.TrackSource_CAMERA | 1<<livekit.TrackSource_MICROPHONE |
	1<<livekit.TrackSource_SCREEN_SHARE | 1<<livekit.TrackSource_SCREEN_SHARE_AUDIO

// companionClaims is the content of a companion's token.
type companionClaims struct {
	jwt.RegisteredClaims
	dialects.CompanionOptions
	Ticket    bridge.CompanionTicket `json:"ticket"`
	Refreshed bool                   `json:"refreshed,omitempty"`
}

// MountCompanions implements dialects.Env.MountCompanions. It does not depend on the dialect or its configuration.
func MountCompanions(mux *http.ServeMux, env dialects.Env) dialects.CompanionIssuer {
	srv := &server{cfg: DefaultConfig(), env: env, companionKey: env.IDs.Key("companion token")}
	srv.registerClientRoutes(mux, dialects.CompanionPath)
	return func(r *http.Request, t bridge.CompanionTicket, o dialects.CompanionOptions) (dialects.CompanionCredentials, error) {
		token, err := srv.signCompanionToken(companionClaims{CompanionOptions: o, Ticket: t})
		return dialects.CompanionCredentials{URL: env.Outside.CompanionURL(r), Room: string(t.Room), Token: bridge.Secret(token)}, err
	}
}

// signCompanionToken returns a new token at each call, because OpenTalk connects again only when its token changes.
func (srv *server) signCompanionToken(c companionClaims) (string, error) {
	c.Subject = c.Ticket.Of.String() // livekit-client refuses a join response with another identity than the token's
	c.ID, c.ExpiresAt = rand.Text(), jwt.NewNumericDate(time.Now().Add(2*refreshTime))
	return jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString(srv.companionKey)
}

// parseCompanion is parseConnect for a companion.
func (srv *server) parseCompanion(r *http.Request, v1 bool) (p connectParams, err error) {
	var c companionClaims
	key := func(*jwt.Token) (any, error) { return srv.companionKey, nil }
	_, err = jwt.ParseWithClaims(tokenOf(r), &c, key, jwt.WithValidMethods([]string{"HS256"}), jwt.WithExpirationRequired())
	switch {
	case errors.Is(err, jwt.ErrTokenExpired):
		return p, bridge.Errorf(bridge.Unauthenticated, "the token has expired")
	case err != nil:
		return p, bridge.Errorf(bridge.Unauthenticated, "the token is not a media token of this server")
	}
	p.accessToken = accessToken{ClaimGrants: &auth.ClaimGrants{Video: &auth.VideoGrant{}}, refreshed: c.Refreshed}
	p.room, p.ticket, p.companionOptions = c.Ticket.Room, &c.Ticket, c.CompanionOptions
	err = p.readParameters(r, v1, srv.cfg.MaxRequestElements)
	return p, err
}

// memberID returns the id under which a room knows the connection.
func (p connectParams) memberID(room bridge.RoomID) bridge.ParticipantID {
	if p.ticket != nil {
		return p.ticket.ID
	}
	return api.ParticipantID(room, p.roomIdentity())
}

func (ms *membership) isCompanion() bool { return ms.handler.ticket != nil }

// revokesMicrophone reports whether p is this client, and must lose the microphone as a source.
func (ms *membership) revokesMicrophone(p bridge.Participant) bool {
	return ms.handler.companionOptions.RevokeMicrophone && p.ID == ms.self.ID && ms.room.Microphones.Disables(p)
}

// adaptView returns a participant as this client sees it. The client of a companion has its roster from another dialect, and
// finds the media by the participant's id.
func (ms *membership) adaptView(p participantView) participantView {
	if !ms.isCompanion() {
		return p
	}
	return participantView{
		id: p.id, sid: p.sid, identity: p.id.String(), name: p.name, can: p.can, grants: companionSources, dependent: p.dependent, joined: p.joined,
	}
}
