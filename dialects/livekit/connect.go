package livekit

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/agents"
	"dragoman/dialects/livekit/internal/api"
)

// maxJoin is the maximum size of a join request after decompression, in bytes (PROTOCOL.md 17).
const maxJoin = 1 << 20

// connectParams holds the parameters of a client's connect request (PROTOCOL.md 4).
type connectParams struct {
	accessToken
	room              bridge.RoomID
	single            bool   // one peer connection for both directions
	javaScript        bool   // the client is livekit-client
	noTextStreams     bool   // see lacksTextStreams
	autoSubscribe     bool   // auto_subscribe
	autoSubscribeData bool   // auto_subscribe_data_track
	brokenEncoder     string // a video codec that the device must not publish; may be empty
	resuming          bool   // the client resumes the session named by sid
	missedMove        bool   // see followMoves
	sid               string
	publish           string               // names an additional connection of the identity, which only publishes
	via               string               // see attrVia
	remoteNode        string               // see bridge.PeerOptions.RemoteNode
	initialRequest    *livekit.JoinRequest // the v1 join request, with the tracks to publish immediately
	dispatch          agents.Dispatch
	unread            []string // the stored parts that the token lacks; see recoverParts

	ticket           *bridge.CompanionTicket // nil unless the connection is a companion
	companionOptions dialects.CompanionOptions
}

// parseConnect authenticates and parses a connect request. v1 is true for the /rtc/v1 paths.
func (srv *server) parseConnect(r *http.Request, v1 bool) (p connectParams, err error) {
	if srv.companionKey != nil {
		return srv.parseCompanion(r, v1)
	}
	if p.accessToken, err = srv.authenticate(r.Context(), r); err != nil {
		return p, err
	}
	switch {
	case !p.Video.RoomJoin:
		return p, bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks roomJoin")
	case p.Identity == "" || len(p.Identity) > api.MaxIdentity || !utf8.ValidString(p.Identity):
		return p, bridge.Errorf(bridge.BadRequest, "the token's identity is empty, invalid UTF-8, or longer than %d bytes", api.MaxIdentity)
	case strings.HasPrefix(p.Identity, api.ForeignPrefix):
		return p, bridge.Errorf(bridge.BadRequest, "identities that start with %s are reserved for other dialects", api.ForeignPrefix)
	}
	if p.room, err = bridge.Normalize(p.Video.Room); err != nil {
		return p, err
	}
	p.publish = r.FormValue("publish")
	if err = srv.followMoves(r.Context(), &p); err != nil {
		return p, err
	}
	p.unread = srv.loadParts(r.Context(), p.accessToken)
	p.RoomConfig = (*auth.RoomConfiguration)(srv.applyPreset(p.RoomPreset, p.GetRoomConfiguration()))
	if err = cmp.Or(p.restrictToPublishing(), srv.checkRevoked(r.Context(), p), srv.agents.CheckDispatches(p.GetRoomConfiguration().GetAgents()...)); err != nil {
		return p, err
	}
	p.via = p.Attributes[attrCluster] // read from the token, before the client's attributes are merged
	p.remoteNode = p.federatedNode()
	if err = p.readParameters(r, v1, srv.cfg.MaxRequestElements); err != nil {
		return p, err
	}
	if err = srv.recoverParts(r.Context(), p); err != nil {
		return p, err
	}
	p.dispatch, err = srv.findDispatch(r.Context(), p)
	return p, err
}

// readParameters reads the client's join request or, if it has none, its query parameters.
func (p *connectParams) readParameters(r *http.Request, v1 bool, maxElements int) error {
	if text := r.FormValue("join_request"); text != "" {
		return p.readJoin(text, maxElements)
	}
	if v1 {
		return bridge.Errorf(bridge.BadRequest, "the join_request parameter is required")
	}
	return p.readQuery(r)
}

// describeClient returns the SDK with its version, followed by the user agent.
func (p connectParams) describeClient(r *http.Request) string {
	sdk, version := r.FormValue("sdk"), r.FormValue("version")
	if info := p.initialRequest.GetClientInfo(); p.single && info != nil {
		sdk, version = strings.ToLower(info.GetSdk().String()), info.GetVersion()
	}
	if sdk == "" {
		return r.UserAgent()
	}
	return strings.TrimSpace(fmt.Sprintf("livekit-%.32s/%.32s %s", sdk, version, r.UserAgent()))
}

// roomIdentity returns the participant's identity. The user and the grant always follow from the token's identity.
func (p connectParams) roomIdentity() string {
	if p.publish == "" {
		return p.Identity
	}
	return p.Identity + "#" + p.publish
}

// restrictToPublishing applies the publish parameter (PROTOCOL.md 4).
func (p *connectParams) restrictToPublishing() error {
	switch {
	case p.publish == "":
		return nil
	case !tokenPermission(p.Video).GetCanPublish():
		return bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks canPublish")
	case !api.IsValidIdentity(p.roomIdentity()):
		return bridge.Errorf(bridge.BadRequest, "the identity with the publish parameter is invalid UTF-8, or longer than %d bytes", api.MaxIdentity)
	}
	p.Video.SetCanSubscribe(false)
	return nil
}

// readQuery reads the query parameters of a v0 client, which uses two peer connections (PROTOCOL.md 4).
func (p *connectParams) readQuery(r *http.Request) error {
	yes := func(key, usual string) bool {
		value := cmp.Or(r.FormValue(key), usual)
		return value == "1" || value == "true"
	}
	p.javaScript = r.FormValue("sdk") == "js" || r.FormValue("sdk") == "reactnative"
	p.noTextStreams = lacksTextStreams(r.FormValue("sdk"), r.FormValue("version"))
	p.autoSubscribe, p.resuming, p.sid = yes("auto_subscribe", "1"), yes("reconnect", ""), r.FormValue("sid")
	p.autoSubscribeData, p.brokenEncoder = yes("auto_subscribe_data_track", ""), findBrokenEncoder(r.FormValue("os"), r.FormValue("device_model"))
	sdk := livekit.ClientInfo_SDK(livekit.ClientInfo_SDK_value[strings.ToUpper(r.FormValue("sdk"))])
	p.initialRequest = &livekit.JoinRequest{ClientInfo: &livekit.ClientInfo{Sdk: sdk, Version: r.FormValue("version")}}
	if text := r.FormValue("attributes"); text != "" {
		var attributes map[string]string
		raw, err := base64.URLEncoding.DecodeString(text)
		if err != nil || json.Unmarshal(raw, &attributes) != nil {
			return bridge.Errorf(bridge.BadRequest, "cannot decode attributes")
		}
		return p.mergeMetadata("", attributes)
	}
	return nil
}

// readJoin reads the join_request of a v1 client, which uses one peer connection (PROTOCOL.md 4, 5.1).
func (p *connectParams) readJoin(text string, maxElements int) error {
	bad := bridge.Errorf(bridge.BadRequest, "cannot decode join_request")
	raw, err := base64.URLEncoding.DecodeString(text)
	wrapped, q := &livekit.WrappedJoinRequest{}, &livekit.JoinRequest{}
	if err != nil || proto.Unmarshal(raw, wrapped) != nil {
		return bad
	}
	data := wrapped.JoinRequest
	if wrapped.Compression == livekit.WrappedJoinRequest_GZIP {
		z, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return bad
		}
		if data, err = io.ReadAll(io.LimitReader(z, maxJoin+1)); err != nil || len(data) > maxJoin {
			return bad
		}
	}
	if err := api.DecodeRequest(data, false, maxElements, q); bridge.CodeOf(err) == bridge.TooMany {
		return bridge.Errorf(bridge.BadRequest, "%s", bridge.MessageOf(err))
	} else if err != nil {
		return bad
	}
	p.autoSubscribeData = q.ConnectionSettings.GetAutoSubscribeDataTrack()
	p.brokenEncoder = findBrokenEncoder(q.GetClientInfo().GetOs(), q.GetClientInfo().GetDeviceModel())
	p.single, p.initialRequest = true, q
	p.javaScript = q.GetClientInfo().GetSdk() == livekit.ClientInfo_JS || q.GetClientInfo().GetSdk() == livekit.ClientInfo_REACT_NATIVE
	p.autoSubscribe, p.resuming, p.sid = q.ConnectionSettings.GetAutoSubscribe(), q.Reconnect, q.ParticipantSid
	return p.mergeMetadata(q.Metadata, q.ParticipantAttributes)
}

// mergeMetadata merges the request's metadata and attributes into those of the token.
func (p *connectParams) mergeMetadata(metadata string, attributes map[string]string) error {
	if metadata == "" && len(attributes) == 0 {
		return nil
	}
	if !p.Video.GetCanUpdateOwnMetadata() {
		return bridge.Errorf(bridge.Forbidden, "cannot set metadata or attributes: the token lacks canUpdateOwnMetadata")
	}
	p.Metadata = cmp.Or(metadata, p.Metadata)
	if p.Attributes == nil {
		p.Attributes = map[string]string{}
	}
	for key, value := range attributes {
		if value != "" {
			p.Attributes[key] = value
		}
	}
	return nil
}

// shows is the set of features that LiveKit clients can display.
const shows = bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPrivateChat | bridge.ShowsRecording | bridge.ShowsPolls |
	bridge.ShowsWaitingNotices

// joinRequest returns the room join for a token. A valid token bypasses the room's passwords (PROTOCOL.md 18.1).
func (srv *server) joinRequest(p connectParams, r *http.Request) bridge.JoinRequest {
	req := bridge.JoinRequest{
		Room: p.room, ID: api.ParticipantID(p.room, p.roomIdentity()), User: bridge.UserID("livekit:" + p.Identity), Name: api.Truncate(p.Name, bridge.MaxName),
		Dialect: Name, Shows: shows, Remote: dialects.Remote(r),
		Attrs: map[string]string{api.AttrIdentity: p.roomIdentity(), api.AttrKind: cmp.Or(p.Kind, "standard")},
		Grant: p.roomGrant(p.room, !srv.rooms.IsOpen(p.room)),
	}
	api.StartSession(req.Attrs)
	can, exact := splitPermission(tokenPermission(p.Video))
	req.Grant.Without, req.Attrs[attrGrants] = grantable&^can, exact.encode()
	req.Dependent = p.isAgent()
	if p.via != "" {
		req.Attrs[attrVia] = p.via
		p.identifyPuppet(&req)
	} else {
		req.Attrs[attrClient] = p.encodeClient(r)
	}
	if p.Metadata != "" {
		req.Attrs[attrMetadata] = p.Metadata
	}
	for key, value := range p.Attributes {
		if value != "" {
			req.Attrs[attrOwn+key] = value
		}
	}
	switch {
	case p.Video.Recorder || p.GetParticipantKind() == livekit.ParticipantInfo_EGRESS:
		req.Kind = bridge.Recorder
	case p.Video.Hidden:
		req.Kind = bridge.Service
	case p.GetParticipantKind() == livekit.ParticipantInfo_SIP:
		req.Kind = bridge.Phone
	}
	if req.Kind != bridge.Recorder && p.via == "" {
		req.Shows |= bridge.ShowsEncrypted
	}
	if p.knowsRoomMoved(r) {
		req.Shows |= bridge.ShowsMoves
	}
	if req.Kind == bridge.Phone || p.via != "" { // a gateway does not pass the notice on to its user
		req.Shows &^= bridge.ShowsRecording
	}
	if srv.cfg.Create {
		spec := srv.rooms.WithAccessRules(api.RoomSpec(p.room, p.GetRoomConfiguration()))
		req.Create = &spec
	}
	return withDispatch(req, p.dispatch)
}

// connectHandler serves the signalling WebSocket. Admission is decided before the upgrade, because clients
// recognize a refusal only by its HTTP status (PROTOCOL.md 2.1).
func (srv *server) connectHandler(v1 bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		h := &connHandler{server: srv}
		before := func() bool {
			var err error
			h.connectParams, err = srv.parseConnect(r, v1)
			if returns := h.resuming || !h.joined.IsZero(); err == nil && returns {
				h.turn, err = srv.env.Returns.Await(r.Context(), h.room)
			}
			if err == nil && !h.resuming {
				h.session, err = srv.join(h.connectParams, r)
			}
			if err != nil {
				srv.env.LogRefusedJoin(dialects.Remote(r), h.room, bridge.MessageOf(err))
				api.WriteRefusal(w, err)
			}
			return err == nil
		}
		dialects.Serve(w, r, srv.env, dialects.Options{Limits: limits(srv.cfg.MaxTracks), Before: before, OtherRooms: bridge.OtherRoomsNever}, h)
		h.turn.End()
		if h.conn == nil && h.session != nil { // the upgrade failed
			_ = h.session.Leave(r.Context(), bridge.ByLoss)
		}
	}
}

// join adds a client to the room of its token.
func (srv *server) join(p connectParams, r *http.Request) (*bridge.Session, error) {
	ctx := bridge.WithMaxWait(r.Context(), p.maxJoinWait())
	if p.ticket != nil {
		return srv.env.Host.Join(ctx, p.ticket.Request(Name))
	}
	if err := srv.checkScope(r.Context(), p); err != nil {
		return nil, err
	}
	req := srv.clientRequest(p, r)
	srv.egress.PlanBeforeJoin(r.Context(), p.GetRoomConfiguration().GetEgress(), req.Create)
	return srv.env.Host.Join(ctx, req)
}

// maxJoinWait returns how long a join may be delayed, by the default timeout of the client's SDK.
func (p connectParams) maxJoinWait() time.Duration {
	if p.javaScript { // 15 s
		return bridge.LongWait
	}
	switch p.initialRequest.GetClientInfo().GetSdk() {
	case livekit.ClientInfo_SWIFT, livekit.ClientInfo_ANDROID, livekit.ClientInfo_FLUTTER: // 10 s
		return 7 * time.Second
	default: // 5 s in Go, in the federation, in Rust and in the SDKs that are built on Rust's
		return bridge.DefaultMaxWait
	}
}

// checkScope applies Config.OwnRoomsOnly to a client's token. The operator's caption agent serves all rooms.
func (srv *server) checkScope(ctx context.Context, p connectParams) error {
	if p.dispatch.Key != "" {
		return nil
	}
	return srv.rooms.CheckScope(ctx, p.room)
}

// validateHandler runs the checks of connectHandler without joining. Browsers can read the reason for a refusal
// only here (PROTOCOL.md 2.1).
func (srv *server) validateHandler(v1 bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p, err := srv.parseConnect(r, v1)
		if err == nil && !p.resuming {
			err = srv.checkJoin(p, r)
		}
		if err != nil {
			api.WriteRefusal(w, err)
			return
		}
		_, _ = w.Write([]byte("success")) // the client may have disconnected
	}
}

// checkJoin returns the error that join would return.
func (srv *server) checkJoin(p connectParams, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), validateTimeout)
	defer cancel()
	if p.ticket != nil {
		return bridge.ProbeJoin(ctx, srv.env.Host, p.ticket.Request(Name))
	}
	if err := srv.checkScope(ctx, p); err != nil {
		return err
	}
	req := srv.clientRequest(p, r)
	if req.Grant.Dispatch != "" {
		return nil // parseConnect has found the dispatch
	}
	return bridge.ProbeJoin(ctx, srv.env.Host, req)
}

// validateTimeout bounds checkJoin. Browsers wait 3 s for the validate response.
const validateTimeout = 2500 * time.Millisecond
