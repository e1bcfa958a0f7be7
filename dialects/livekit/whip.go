package livekit

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// The WHIP endpoints, relative to the dialect's root (PROTOCOL.md 16).
const (
	tokenWHIPPath   = "whip/v1" // for access tokens
	ingressWHIPPath = "w"       // for the stream keys of ingresses
)

// whipOff explains why WHIP and the Ingress service are refused.
const whipOff = "WHIP is disabled on this server: set whip.enabled"

// attrWHIP marks a participant that publishes by WHIP, and therefore has no signalling connection.
const attrWHIP = "livekit/whip"

// registerWHIP registers the WHIP endpoints, the URLs of their sessions, and the Ingress service.
func (d *server) registerWHIP(mux dialects.Mux) {
	for path, admit := range map[string]func(*http.Request) (dialects.WHIPSession, error){
		tokenWHIPPath: d.admitToken, ingressWHIPPath: d.admitIngress,
	} {
		h := withCORS(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, whipOff, http.StatusNotImplemented) })
		if d.env.WHIP != nil {
			h = d.env.WHIP.Endpoint(admit)
		}
		mux.Handle("/"+path, h)
		mux.Handle("/"+path+"/{secret...}", h)
	}
	ingress := d.unimplementedHandler(whipOff)
	if d.env.WHIP != nil {
		ingress = d.ingressHandler()
	}
	mux.Handle(livekit.IngressPathPrefix, withCORS(ingress))
}

// HasSecretPath implements dialects.SecretPathDialect.
func (*Dialect) HasSecretPath(r *http.Request) bool {
	path := r.URL.Path + "/"
	return strings.HasPrefix(path, "/"+tokenWHIPPath+"/") || strings.HasPrefix(path, "/"+ingressWHIPPath+"/")
}

// admitToken admits an encoder that has an access token.
func (d *server) admitToken(r *http.Request) (dialects.WHIPSession, error) {
	v, err := d.parseConnect(r, false)
	if err != nil {
		return dialects.WHIPSession{}, err
	}
	if !tokenPermission(v.Video).GetCanPublish() { // before the join, which would replace the identity's connection
		return dialects.WHIPSession{}, bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks canPublish")
	}
	s := dialects.WHIPSession{Join: d.whipJoinRequest(v, r), Path: dialects.Base(r) + tokenWHIPPath, Login: v.login()}
	d.egress.PlanBeforeJoin(r.Context(), v.GetRoomConfiguration().GetEgress(), s.Join.Create)
	return s, nil
}

// whipJoinRequest returns the join of an encoder, which can display nothing.
func (d *server) whipJoinRequest(v connectParams, r *http.Request) bridge.JoinRequest {
	req := d.joinRequest(v, r)
	req.Shows, req.Attrs[attrWHIP] = 0, "1"
	return req
}

// admitIngress admits an encoder that has the stream key of an ingress, as its bearer token or in the path.
func (d *server) admitIngress(r *http.Request) (s dialects.WHIPSession, err error) {
	secret := cmp.Or(bridge.Secret(r.PathValue("secret")), dialects.BearerToken(r))
	if s.Key, err = d.env.WHIP.VerifyKey(r, secret, func(k persist.StreamKey) bool { return k.Dialect == Name }); err != nil {
		return s, err
	}
	info := storedIngress(s.Key)
	grant := &auth.VideoGrant{RoomJoin: true, CanSubscribe: new(false), CanPublishData: new(false)}
	s.Join = d.whipJoinRequest(connectParams{room: s.Key.Room, accessToken: accessToken{ClaimGrants: &auth.ClaimGrants{
		Identity: info.GetParticipantIdentity(), Name: info.GetParticipantName(), Metadata: info.GetParticipantMetadata(), Kind: "ingress", Video: grant,
	}}}, r)
	s.Join.Shows = bridge.ShowsRecording // the application that owns the ingress receives the room's egress events
	s.Path, s.AudioName, s.VideoName = dialects.Base(r)+ingressWHIPPath, info.GetAudio().GetName(), info.GetVideo().GetName()
	if info.GetVideo().GetSource() == livekit.TrackSource_SCREEN_SHARE || info.GetAudio().GetSource() == livekit.TrackSource_SCREEN_SHARE_AUDIO {
		s.Source = bridge.Screen
	}
	raw, err := proto.Marshal(info)
	s.Join.Attrs[attrIngress] = base64.StdEncoding.EncodeToString(raw)
	return s, err
}

// unmutesItself reports whether a participant's client can unmute a track that the server has muted.
func unmutesItself(p bridge.Participant) bool { return api.IsNative(p) && p.Attrs[attrWHIP] == "" }
