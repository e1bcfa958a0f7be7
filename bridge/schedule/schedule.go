// Package schedule holds the rules of scheduled meetings, and of users' rooms and invites. An API decodes a request,
// calls the Service and encodes the result.
package schedule

import (
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/pins"
)

// Service changes meetings, rooms and invites. It has no state besides the store.
type Service struct {
	Links mailed.Links
	PINs  pins.Registry

	env mailed.Env
}

// New returns a Service.
func New(env mailed.Env) *Service { return &Service{mailed.New(env), pins.New(env), env} }
