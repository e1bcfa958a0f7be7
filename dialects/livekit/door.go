package livekit

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Bounds of what a client says when it connects (PROTOCOL.md 17), in bytes.
const (
	maxIdentity = 256
	maxJoin     = 1 << 20 // unpacked
)

// visit is what a client wants when it connects (PROTOCOL.md 4).
type visit struct {
	pass
	room   bridge.RoomID
	single bool // one PeerConnection for both directions
	auto   bool // subscribes to everything by itself
	back   bool // wants its session again …
	sid    string
	via    string               // see attrVia
	first  *livekit.JoinRequest // of a single connection: what it publishes at once
}

// visit reads the request of a client. v1 says by which path it comes.
func (d *server) visit(r *http.Request, v1 bool) (v visit, err error) {
	if v.pass, err = d.pass(r.Context(), r); err != nil {
		return v, err
	}
	switch {
	case !v.Video.RoomJoin:
		return v, bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks roomJoin")
	case v.Identity == "" || len(v.Identity) > maxIdentity || !utf8.ValidString(v.Identity):
		return v, bridge.Errorf(bridge.BadRequest, "the identity of the token is empty, or longer than %d bytes", maxIdentity)
	case strings.HasPrefix(v.Identity, foreign):
		return v, bridge.Errorf(bridge.BadRequest, "identities that begin with %s are those of other dialects", foreign)
	case r.FormValue("publish") != "": // it would replace the identity's main connection
		return v, bridge.Errorf(bridge.BadRequest, "publish-only connections (the publish parameter) are not supported")
	}
	if v.room, err = bridge.Normalize(v.Video.Room); err != nil {
		return v, err
	}
	v.via = v.Attributes[attrCluster] // before the client adds its own
	if text := r.FormValue("join_request"); text != "" {
		err = v.readJoin(text, d.cfg.MaxRequestElements)
		return v, err
	}
	if v1 {
		return v, bridge.Errorf(bridge.BadRequest, "there is no join_request")
	}
	err = v.readQuery(r)
	return v, err
}

// readQuery reads the parameters of a client with two connections (PROTOCOL.md 4).
func (v *visit) readQuery(r *http.Request) error {
	yes := func(key, usual string) bool {
		value := cmp.Or(r.FormValue(key), usual)
		return value == "1" || value == "true"
	}
	v.auto, v.back, v.sid = yes("auto_subscribe", "1"), yes("reconnect", ""), r.FormValue("sid")
	if text := r.FormValue("attributes"); text != "" {
		var attributes map[string]string
		raw, err := base64.URLEncoding.DecodeString(text)
		if err != nil || json.Unmarshal(raw, &attributes) != nil {
			return bridge.Errorf(bridge.BadRequest, "cannot decode attributes")
		}
		return v.describe("", attributes)
	}
	return nil
}

// readJoin reads the request of a single connection (PROTOCOL.md 4, 5.1).
func (v *visit) readJoin(text string, maxElements int) error {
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
	if err := decodeRequest(data, false, maxElements, q); bridge.CodeOf(err) == bridge.TooMany {
		return bridge.Errorf(bridge.BadRequest, "%s", bridge.MessageOf(err))
	} else if err != nil {
		return bad
	}
	v.single, v.first = true, q
	v.auto, v.back, v.sid = q.ConnectionSettings.GetAutoSubscribe(), q.Reconnect, q.ParticipantSid
	return v.describe(q.Metadata, q.ParticipantAttributes)
}

// describe takes what a client adds to its token.
func (v *visit) describe(metadata string, attributes map[string]string) error {
	if metadata == "" && len(attributes) == 0 {
		return nil
	}
	if !v.Video.GetCanUpdateOwnMetadata() {
		return bridge.Errorf(bridge.Forbidden, "no permission to describe oneself: the token lacks canUpdateOwnMetadata")
	}
	v.Metadata = cmp.Or(metadata, v.Metadata)
	if v.Attributes == nil {
		v.Attributes = map[string]string{}
	}
	for key, value := range attributes {
		if value != "" {
			v.Attributes[key] = value
		}
	}
	return nil
}

// What a client can show.
const shows = bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPrivateChat | bridge.ShowsRecording

// request is for the seat that a token stands for: it opens a room whatever its passwords
// are (PROTOCOL.md 18.1).
func (d *server) request(v visit, r *http.Request) bridge.JoinRequest {
	req := bridge.JoinRequest{
		Room: v.room, ID: participantID(v.room, v.Identity), User: bridge.UserID("livekit:" + v.Identity), Name: cut(v.Name, bridge.MaxName),
		Dialect: Name, Shows: shows, Remote: dialects.Remote(r), Authorized: true, Invited: true, Private: !d.isOpen(v.room), AtMost: role(v.Video),
		Attrs: map[string]string{attrIdentity: v.Identity, attrSession: rand.Text(), attrKind: cmp.Or(v.Kind, "standard")},
	}
	can, exact := splitPermission(tokenPermission(v.Video))
	req.Without, req.Attrs[attrGrants] = grantable&^can, exact.encode()
	if v.via != "" {
		req.Attrs[attrVia] = v.via
	}
	if v.Metadata != "" {
		req.Attrs[attrMetadata] = v.Metadata
	}
	for key, value := range v.Attributes {
		if value != "" {
			req.Attrs[attrOwn+key] = value
		}
	}
	switch {
	case v.Video.Recorder || v.GetParticipantKind() == livekit.ParticipantInfo_EGRESS:
		req.Kind = bridge.Recorder
	case v.Video.Hidden:
		req.Kind = bridge.Service
	case v.GetParticipantKind() == livekit.ParticipantInfo_SIP:
		req.Kind = bridge.Phone
	}
	if d.cfg.Create {
		spec := d.protect(roomSpec(v.room, v.GetRoomConfiguration()))
		req.Create = &spec
	}
	return req
}

// cut returns as much of a text as fits, in whole characters.
func cut(s string, most int) string {
	s = strings.ToValidUTF8(s, "?")
	for len(s) > most {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	return s
}

// connect takes a client in. Whether it may come in is decided before the upgrade, as clients
// know no other way to be refused (PROTOCOL.md 2.1).
func (d *server) connect(v1 bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		s := &speaker{d: d}
		before := func() bool {
			var err error
			if s.visit, err = d.visit(r, v1); err == nil && !s.back {
				s.session, err = d.env.Host.Join(r.Context(), d.request(s.visit, r))
			}
			if err != nil {
				d.env.Log.Debug("refused", "err", bridge.MessageOf(err))
				refuse(w, err)
			}
			return err == nil
		}
		dialects.Serve(w, r, d.env, dialects.Options{Limits: limits(), Before: before}, s)
		if s.c == nil && s.session != nil { // there was no upgrade
			_ = s.session.Leave(r.Context(), bridge.ByLoss)
		}
	}
}

// validate says what connect would, and changes nothing: browsers read only there why they
// are refused (PROTOCOL.md 2.1).
func (d *server) validate(v1 bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v, err := d.visit(r, v1)
		if err == nil && !v.back {
			err = d.try(r.Context(), d.request(v, r))
		}
		if err != nil {
			refuse(w, err)
			return
		}
		_, _ = w.Write([]byte("success")) // who does not wait for it does not get it
	}
}

// try looks whether a seat could be taken. A hidden one is checked like any other, and nobody
// is told of it.
func (d *server) try(ctx context.Context, req bridge.JoinRequest) error {
	info, err := d.env.Host.Lookup(ctx, req.Room)
	opens := bridge.CodeOf(err) == bridge.NotFound && req.Create != nil
	switch {
	case opens:
		req.AtMost = bridge.NoRole // a server that goes down lets programs in, which moderate
	case err != nil:
		return err
	case req.Private && info.Public:
		return bridge.ErrPublic()
	case !req.Kind.Hidden() && info.Max > 0 && info.Members >= info.Max && !info.WaitingRoom:
		return bridge.Errorf(bridge.RoomFull, "the room is full: it takes %d", info.Max)
	case info.WaitingRoom:
		return nil // a hidden one would not be let in
	}
	req.Create, req.ID, req.Kind = nil, bridge.ParticipantID{}, bridge.Service
	ctx, cancel := context.WithTimeout(ctx, tryTime)
	defer cancel()
	x, err := d.env.Host.Join(ctx, req)
	switch {
	case err == nil:
		err = x.Leave(ctx, bridge.ByWish)
	case opens && bridge.CodeOf(err) == bridge.NotFound:
		err = nil
	}
	return err
}

// tryTime is how long validate may take: browsers wait for it for 3 s.
const tryTime = 2500 * time.Millisecond
