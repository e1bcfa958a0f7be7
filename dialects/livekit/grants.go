package livekit

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// attrGrants is the participant attribute that holds grants as a decimal number. Participants of
// other dialects lack it, as do forwarded ones.
const attrGrants = "livekit/grants"

// grants are the parts of a ParticipantPermission that bridge.Permissions cannot express. Bit n
// of the low byte is set if canPublishSources lists TrackSource n. Nodes exchange the number, so
// the bits must not change.
type grants uint16

const (
	listedSources grants = 0xff

	grantUpdateMetadata grants = 1 << (iota + 7)
	grantRecorder
	grantAgent
	grantMetrics
	grantAgentSession
	// grantInvertHidden makes the client rejoin with the opposite hidden grant, because a member's kind cannot change.
	grantInvertHidden
)

// The permissions that canPublishData grants, those that canPublish grants, and all that a ParticipantPermission
// controls.
const (
	dataPermissions    = bridge.SendingData | bridge.Chatting | bridge.ChattingPrivately
	publishPermissions = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen
	grantable          = publishPermissions | dataPermissions | bridge.Subscribing
)

// sourceNeeds lists the room permissions that each source requires.
var sourceNeeds = [...]bridge.Permissions{
	livekit.TrackSource_UNKNOWN:            bridge.PublishAudio | bridge.PublishVideo,
	livekit.TrackSource_CAMERA:             bridge.PublishVideo,
	livekit.TrackSource_MICROPHONE:         bridge.PublishAudio,
	livekit.TrackSource_SCREEN_SHARE:       bridge.PublishScreen,
	livekit.TrackSource_SCREEN_SHARE_AUDIO: bridge.PublishScreen,
}

func validSource(s livekit.TrackSource) bool { return s >= 0 && int(s) < len(sourceNeeds) }

// tokenPermission returns a token's permission. Unlike VideoGrant.ToPermission, it does not
// read a misspelt source as a grant of UNKNOWN.
func tokenPermission(v *auth.VideoGrant) *livekit.ParticipantPermission {
	p := v.ToPermission()
	p.CanPublishSources = nil
	for _, name := range v.CanPublishSources {
		if s, ok := livekit.TrackSource_value[strings.ToUpper(name)]; ok {
			p.CanPublishSources = append(p.CanPublishSources, livekit.TrackSource(s))
		}
	}
	if len(v.CanPublishSources) > 0 && len(p.CanPublishSources) == 0 {
		p.CanPublish = false
	}
	return p
}

// flagField is a flag of grants and its field in a permission.
type flagField struct {
	flag  grants
	field *bool
}

func flagsOf(p *livekit.ParticipantPermission) [5]flagField {
	return [...]flagField{
		{grantUpdateMetadata, &p.CanUpdateMetadata},
		{grantMetrics, &p.CanSubscribeMetrics},
		{grantAgentSession, &p.CanManageAgentSession},
		{grantRecorder, &p.Recorder}, //nolint:staticcheck // tokens and old clients use it
		{grantAgent, &p.Agent},       //nolint:staticcheck // likewise
	}
}

// splitPermission returns the part of p that the room enforces and the part that this dialect does.
func splitPermission(p *livekit.ParticipantPermission) (can bridge.Permissions, g grants) {
	for _, s := range p.GetCanPublishSources() {
		if validSource(s) {
			g |= 1 << s
		}
	}
	switch {
	case !p.GetCanPublish():
	case len(p.GetCanPublishSources()) == 0:
		can = publishPermissions
	default:
		can = g.requiredPermissions()
	}
	if p.GetCanSubscribe() {
		can |= bridge.Subscribing
	}
	if p.GetCanPublishData() {
		can |= dataPermissions
	}
	for _, f := range flagsOf(p) {
		if *f.field {
			g |= f.flag
		}
	}
	return can, g
}

func grantsOf(p bridge.Participant) (g grants, ok bool) {
	text, ok := p.Attrs[attrGrants]
	if !ok || !api.IsNative(p) {
		return 0, false
	}
	n, err := strconv.ParseUint(text, 10, 16)
	return grants(n), err == nil
}

func (g grants) encode() string { return strconv.Itoa(int(g)) }

// requiredPermissions returns the room permissions of the listed sources.
func (g grants) requiredPermissions() (can bridge.Permissions) {
	for s, needs := range sourceNeeds {
		if g&(1<<s) != 0 {
			can |= needs
		}
	}
	return can
}

// allows reports whether the list of sources allows s. A room permission that a moderator has
// added beyond the list covers all of its sources.
func (g grants) allows(s livekit.TrackSource) bool {
	if g&listedSources == 0 || validSource(s) && g&(1<<s) != 0 {
		return true
	}
	return validSource(s) && s != livekit.TrackSource_UNKNOWN && !g.requiredPermissions().Has(sourceNeeds[s])
}

// permission is the inverse of splitPermission.
func (p participantView) permission() *livekit.ParticipantPermission {
	out := &livekit.ParticipantPermission{}
	p.fillPermission(out)
	return out
}

func (p *participantView) fillPermission(out *livekit.ParticipantPermission) {
	*out = livekit.ParticipantPermission{
		CanSubscribe: p.can.Has(bridge.Subscribing), CanPublishData: p.can.Has(bridge.SendingData), Hidden: p.hidden,
	}
	for _, f := range flagsOf(out) {
		*f.field = p.grants&f.flag != 0
	}
	unlisted := p.grants&listedSources == 0
	if unlisted && p.can.Has(publishPermissions) {
		out.CanPublish = true
		return
	}
	for s := livekit.TrackSource_UNKNOWN; validSource(s); s++ {
		permitted := p.can.Has(sourceNeeds[s]) && p.grants.allows(s)
		if permitted && (s != livekit.TrackSource_UNKNOWN || !unlisted) {
			out.CanPublishSources = append(out.CanPublishSources, s)
		}
	}
	out.CanPublish = len(out.CanPublishSources) > 0
}

// mayPublish reports whether the client may publish a track with the source that it declares.
// Subscribers see the source that follows from src and kind, so that one must be allowed too.
func (ms *membership) mayPublish(declared livekit.TrackSource, src bridge.Source, kind bridge.Track) bool {
	who := ms.me.view()
	return !ms.waiting && who.can.Has(trackPermission(src, kind)) && who.grants.allows(declared) &&
		(declared == livekit.TrackSource_UNKNOWN || who.grants.allows(api.SourceOf(src, kind)))
}

// revokeForbidden ends the tracks that the client may no longer publish.
func (u *uplink) revokeForbidden(ctx context.Context) error {
	var affected []*publication
	err := u.revoke(func(t *track) bool {
		forbidden := !u.membership.mayPublish(t.info.GetSource(), t.pub.src, t.kind)
		if forbidden && !slices.Contains(affected, t.pub) {
			affected = append(affected, t.pub)
		}
		return forbidden
	})
	for _, of := range affected {
		if err == nil {
			err = u.publish(ctx, of)
		}
	}
	return err
}
