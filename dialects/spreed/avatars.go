package spreed

import (
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
)

var _ dialects.AvatarDialect = Dialect{}

// Avatars implements dialects.AvatarDialect. The picture is requested from the session over the bus.
func (Dialect) Avatars(env dialects.Env) dialects.AvatarSource {
	sessions := newBus(env)
	return func(ctx context.Context, id bridge.ParticipantID, url string) (data []byte, err error) {
		parts, err := sessions.roundTrip(ctx, id, topicPicture, busRequest{})
		if err != nil {
			return nil, err
		}
		if p := parts[0]; !p.OK || !strings.HasSuffix(url, "/"+p.Tag+extension(p.MIME)) {
			return nil, bridge.Errorf(bridge.NotFound, "the avatar is not an uploaded picture")
		}
		for _, p := range parts {
			data = append(data, p.Part...)
		}
		return data, nil
	}
}
