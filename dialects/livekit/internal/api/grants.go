package api

import (
	"context"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
)

type grantsKey struct{}

// WithGrants returns a context with the grants of a call's verified token.
func WithGrants(ctx context.Context, g *auth.ClaimGrants) context.Context {
	return context.WithValue(ctx, grantsKey{}, g)
}

// RequireGrant returns an error unless the call's token satisfies grant.
func RequireGrant(ctx context.Context, grant func(*auth.ClaimGrants) bool) error {
	if p, ok := ctx.Value(grantsKey{}).(*auth.ClaimGrants); ok && p != nil && grant(p) {
		return nil
	}
	return TwirpError(bridge.Errorf(bridge.Unauthenticated, "permissions denied"))
}

// IsFederationCall reports whether a call passes on the action of another site's moderator.
func IsFederationCall(ctx context.Context) bool {
	return RequireGrant(ctx, func(p *auth.ClaimGrants) bool { return p.Attributes[bridge.AppAttrFederation] != "" }) == nil
}

// IsAdminOf returns a check for the roomAdmin grant of a room.
func IsAdminOf(room string) func(*auth.ClaimGrants) bool {
	return func(p *auth.ClaimGrants) bool { return p.Video.RoomAdmin && p.Video.Room == room }
}
