package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// The web frontend 2.x sends and receives media over a second connection, in LiveKit's protocol (PROTOCOL.md 13.8). That
// connection is a companion of the membership, and this namespace issues its tokens.
const nsLiveKit = "livekit"

var liveKitActions = map[string]handler{
	"create_new_access_token":            decoded((*membership).sendCredentials),
	"request_popout_stream_access_token": decoded((*membership).sendPopoutToken),

	"force_mute": decoded(func(ms *membership, ctx context.Context, q participantList) error {
		return ms.moderatorMute(ctx, moderatorMute{Targets: q.IDs, Force: new(true)})
	}),
	"grant_screen_share_permission": decoded(func(ms *membership, ctx context.Context, q participantList) error {
		return ms.grantPresenter(ctx, presenters(q))
	}),
	"revoke_screen_share_permission": decoded(func(ms *membership, ctx context.Context, q participantList) error {
		return ms.revokePresenter(ctx, presenters(q))
	}),
	"enable_microphone_restrictions": decoded(func(ms *membership, ctx context.Context, q restrictions) error {
		return ms.enableForceMute(ctx, forceMute{Allowed: q.Allowed})
	}),
	"disable_microphone_restrictions": decoded((*membership).disableForceMute),
}

// The payloads of the livekit namespace.
type (
	participantList struct {
		IDs *[]bridge.ParticipantID `json:"participants"`
	}
	restrictions struct {
		Type    string                 `json:"type,omitempty"` // only in join_success
		Allowed []bridge.ParticipantID `json:"unrestricted_participants,omitzero"`
	}
	tokenDoc struct {
		Token string `json:"token"`
	}
	credentialsDoc struct {
		Room string `json:"room"`
		tokenDoc
		URL string `json:"public_url"`
	}
	liveKitState struct {
		credentialsDoc
		Restrictions restrictions `json:"microphone_restriction_state"`
	}
	forceMutedDoc struct {
		Moderator bridge.ParticipantID `json:"moderator"`
	}
)

func (c participantList) complete() bool { return c.IDs != nil }
func (c restrictions) complete() bool    { return c.Allowed != nil }

func (ms *membership) usesLiveKit() bool { return ms.handler.frontend.mayHave(sinceLiveKit) }

func (ms *membership) issueCredentials(t bridge.CompanionTicket) (credentialsDoc, error) {
	issue := ms.handler.server.issueCompanion
	if issue == nil {
		return credentialsDoc{}, bridge.Errorf(bridge.Internal, "cannot issue a media token: the node serves no companions")
	}
	// Older pages disable the microphone's button by its source. 2.8 follows the restrictions, and could miss the source's return.
	options := dialects.CompanionOptions{RevokeMicrophone: ms.handler.frontend.mayLack(sinceRestrictedButton)}
	c, err := issue(ms.handler.conn.Request, t, options)
	return credentialsDoc{c.Room, tokenDoc{string(c.Token)}, c.URL}, err
}

// addLiveKitState sets join_success.livekit for a client that needs it.
func (ms *membership) addLiveKitState(ctx context.Context, j *joinSuccess) error {
	if !ms.usesLiveKit() {
		return nil
	}
	if ms.handler.frontend.mayHave(sinceRejoinsOff) {
		ms.session.ConfirmOff(ctx, ms.session.TurnedOff())
	}
	c, err := ms.issueCredentials(ms.session.CompanionTicket())
	j.LiveKit = &liveKitState{c, restrictions(*ms.forceMuteState())}
	return err
}

// sendCredentials handles create_new_access_token.
func (ms *membership) sendCredentials(context.Context, noFields) error {
	c, err := ms.issueCredentials(ms.session.CompanionTicket())
	if err != nil {
		return err
	}
	return ms.handler.send(nsLiveKit, "credentials", c)
}

// repeatCredentials sends credentials after a rejoin. If the media connection of frontend 2.8 has ended before its signalling,
// the page discards its next LiveKit room, and shows "Reconnecting" until it gets this message. Other pages only store the
// token. A busy page may handle the first message too early.
func (ms *membership) repeatCredentials() {
	for _, delay := range []time.Duration{2 * time.Second, 8 * time.Second} {
		ms.handler.conn.After(delay, func(ctx context.Context) error {
			if ms.handler.membership != ms {
				return nil
			}
			return ms.sendCredentials(ctx, noFields{})
		})
	}
}

// sendPopoutToken sends a token for a browser tab that only shows one video.
func (ms *membership) sendPopoutToken(context.Context, noFields) error {
	c, err := ms.issueCredentials(ms.session.ViewerTicket())
	if err != nil {
		return err
	}
	return ms.handler.send(nsLiveKit, "popout_stream_access_token", c.tokenDoc)
}
