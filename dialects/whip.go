package dialects

import (
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// WHIP serves the sessions of WHIP (RFC 9725) and WHEP, for dialects that have such an endpoint of their own.
// Package whip implements it.
type WHIP interface {
	// Endpoint returns the handler of an endpoint and of the session URLs below it. It calls admit for each POST.
	Endpoint(admit func(*http.Request) (WHIPSession, error)) http.Handler
	// VerifyKey returns the stream key that has a secret, if accept returns true for it. Any other secret counts
	// towards the login rate limit.
	VerifyKey(r *http.Request, secret bridge.Secret, accept func(persist.StreamKey) bool) (persist.StreamKey, error)
	// Keys returns the stream keys. Their number is limited, and the sessions of a key end on all nodes when it is
	// deleted, disabled or given another room.
	Keys() persist.StreamKeys
}

// WHIPSession describes an admitted encoder or player.
type WHIPSession struct {
	Join bridge.JoinRequest
	Path string // escaped path of the endpoint, below which the session gets its URL

	Key   persist.StreamKey // the session ends when this key no longer admits to the room; may be zero
	Login gate.Login        // the session ends when this login is revoked; may be zero

	Play  bool   // the client receives the room instead of publishing
	Only  string // for a player: the name or ID of the participant to play; empty for all
	Codec string // for a player: the only video codec, as in bridge.CodecNames; empty for any

	Layout bridge.Layout // for a player: of the room picture; empty for the switched video

	Source               bridge.Source // of the published stream
	AudioName, VideoName string        // see bridge.Publication
}

// BearerToken returns the token in a request's Authorization header (RFC 6750, 2.1), or "".
func BearerToken(r *http.Request) bridge.Secret {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return bridge.Secret(strings.TrimSpace(token))
}

// StreamKey returns a request's bearer token, or else the password of Basic authentication, which some players take
// from their URL.
func StreamKey(r *http.Request) bridge.Secret {
	if _, password, ok := r.BasicAuth(); ok {
		return bridge.Secret(password)
	}
	return BearerToken(r)
}
