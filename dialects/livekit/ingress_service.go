package livekit

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
)

// ingressService implements the Ingress service for WHIP (PROTOCOL.md 16). An ingress is a stream key of this dialect.
type ingressService struct{ server *server }

// ingressURLKey is the context key of the URL to which encoders post.
type ingressURLKey struct{}

func (srv *server) ingressHandler() http.HandlerFunc {
	calls := srv.serviceHandler(livekit.NewIngressServer(ingressService{srv}))
	return func(w http.ResponseWriter, r *http.Request) {
		url := srv.env.Outside.Root(r).String() + ingressWHIPPath
		calls.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), ingressURLKey{}, url)))
	}
}

// canManageIngress confines a token that names a room to that room. The tokens of the server SDKs name none.
func canManageIngress(room string) func(*auth.ClaimGrants) bool {
	return func(p *auth.ClaimGrants) bool {
		return p.Video.IngressAdmin && (p.Video.Room == "" || strings.TrimSpace(p.Video.Room) == strings.TrimSpace(room))
	}
}

// streamKey derives the secret of an ingress, so that ListIngress can return it although only its hash is stored.
func (s ingressService) streamKey(id bridge.UUID) bridge.Secret {
	return bridge.Secret(hex.EncodeToString(s.server.env.IDs.Key("livekit ingress " + id.String())[:16]))
}

// CreateIngress implements livekit.Ingress.
func (s ingressService) CreateIngress(ctx context.Context, q *livekit.CreateIngressRequest) (*livekit.IngressInfo, error) {
	if err := api.RequireGrant(ctx, canManageIngress(q.GetRoomName())); err != nil {
		return nil, err
	}
	if q.GetInputType() != livekit.IngressInput_WHIP_INPUT {
		return nil, api.ErrUnimplemented("input_type " + q.GetInputType().String())
	}
	k := persist.StreamKey{ID: bridge.NewUUID(), Dialect: Name, Issuer: issuerOf(ctx), Issued: time.Now()}
	k.Hash = persist.HashStreamKey(s.streamKey(k.ID))
	url, _ := ctx.Value(ingressURLKey{}).(string)
	err := storeIngress(&k, &livekit.IngressInfo{
		Name: q.GetName(), Url: url, InputType: q.GetInputType(), Reusable: true, Audio: q.GetAudio(), Video: q.GetVideo(), Enabled: q.Enabled,
		RoomName: q.GetRoomName(), ParticipantIdentity: q.GetParticipantIdentity(), ParticipantName: q.GetParticipantName(),
		ParticipantMetadata: q.GetParticipantMetadata(), EnableTranscoding: new(q.GetEnableTranscoding()),
	})
	if err == nil {
		err = s.server.rooms.CheckScope(ctx, k.Room)
	}
	if err == nil {
		err = s.server.env.WHIP.Keys().Create(ctx, k)
	}
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return s.info(k, nil), nil
}

// UpdateIngress implements livekit.Ingress. Empty fields stay unchanged. The change applies to the next connection,
// but disabling the ingress or changing its room disconnects the encoder.
func (s ingressService) UpdateIngress(ctx context.Context, q *livekit.UpdateIngressRequest) (*livekit.IngressInfo, error) {
	k, err := s.find(ctx, q.GetIngressId())
	if err == nil {
		err = api.RequireGrant(ctx, canManageIngress(cmp.Or(q.GetRoomName(), string(k.Room))))
	}
	if room, invalid := bridge.Normalize(q.GetRoomName()); err == nil && invalid == nil {
		err = api.TwirpError(s.server.rooms.CheckScope(ctx, room))
	}
	if err != nil {
		return nil, err
	}
	k, err = s.server.env.WHIP.Keys().Change(ctx, k.ID, func(k *persist.StreamKey) error {
		k.Issuer, k.Issued = issuerOf(ctx), time.Now()
		i := storedIngress(*k)
		i.Name, i.RoomName = cmp.Or(q.GetName(), i.GetName()), cmp.Or(q.GetRoomName(), i.GetRoomName())
		i.ParticipantIdentity = cmp.Or(q.GetParticipantIdentity(), i.GetParticipantIdentity())
		i.ParticipantName = cmp.Or(q.GetParticipantName(), i.GetParticipantName())
		i.ParticipantMetadata = cmp.Or(q.GetParticipantMetadata(), i.GetParticipantMetadata())
		i.Audio, i.Video = cmp.Or(q.GetAudio(), i.GetAudio()), cmp.Or(q.GetVideo(), i.GetVideo())
		i.Enabled, i.EnableTranscoding = cmp.Or(q.Enabled, i.Enabled), cmp.Or(q.EnableTranscoding, i.EnableTranscoding)
		return storeIngress(k, i)
	})
	if err != nil {
		return nil, api.TwirpError(err)
	}
	all, err := s.withStates(ctx, k)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// DeleteIngress implements livekit.Ingress. It also disconnects the encoder.
func (s ingressService) DeleteIngress(ctx context.Context, q *livekit.DeleteIngressRequest) (*livekit.IngressInfo, error) {
	k, err := s.find(ctx, q.GetIngressId())
	if err != nil {
		return nil, err
	}
	if err := s.server.env.WHIP.Keys().Delete(ctx, k.ID); err != nil {
		return nil, api.TwirpError(err)
	}
	return s.info(k, nil), nil
}

// ListIngress implements livekit.Ingress. As on a LiveKit server, ingress_id overrides room_name.
func (s ingressService) ListIngress(ctx context.Context, q *livekit.ListIngressRequest) (*livekit.ListIngressResponse, error) {
	out := &livekit.ListIngressResponse{}
	if q.GetIngressId() != "" {
		k, err := s.find(ctx, q.GetIngressId())
		if err == nil {
			out.Items, err = s.withStates(ctx, k)
		}
		return out, err
	}
	if err := api.RequireGrant(ctx, canManageIngress(q.GetRoomName())); err != nil {
		return nil, err
	}
	room, invalid := bridge.Normalize(q.GetRoomName())
	if invalid != nil && q.GetRoomName() != "" {
		return out, nil
	}
	offset, err := strconv.ParseUint("0"+q.GetPageToken().GetToken(), 10, 31)
	if err != nil {
		return nil, twirp.InvalidArgumentError("page_token", "is not from this server")
	}
	page, total, err := s.server.env.WHIP.Keys().List(ctx, Name, room, int(offset))
	if err != nil {
		return nil, api.TwirpError(err)
	}
	if next := int(offset) + len(page); next < total {
		out.NextPageToken = &livekit.TokenPagination{Token: strconv.Itoa(next)}
	}
	out.Items, err = s.withStates(ctx, page...)
	return out, err
}

// find returns an ingress that the caller may access.
func (s ingressService) find(ctx context.Context, ingressID string) (k persist.StreamKey, err error) {
	if err := api.RequireGrant(ctx, func(p *auth.ClaimGrants) bool { return p.Video.IngressAdmin }); err != nil {
		return k, err
	}
	missing := twirp.NotFoundError("ingress does not exist")
	var id bridge.UUID
	text, prefixed := strings.CutPrefix(ingressID, ingressPrefix)
	if raw, err := hex.DecodeString(text); !prefixed || err != nil || id.UnmarshalBinary(raw) != nil {
		return k, missing
	}
	k, err = s.server.env.WHIP.Keys().Get(ctx, id)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return k, api.TwirpError(err)
	}
	if err != nil || k.Dialect != Name || api.RequireGrant(ctx, canManageIngress(string(k.Room))) != nil {
		return k, missing
	}
	return k, nil
}

// withStates converts ingresses, and reads their states from their rooms.
func (s ingressService) withStates(ctx context.Context, keys ...persist.StreamKey) (all []*livekit.IngressInfo, err error) {
	states, visited := map[string]*livekit.IngressState{}, map[bridge.RoomID]bool{}
	for _, k := range keys {
		if !visited[k.Room] {
			visited[k.Room] = true
			if err := s.readStates(ctx, k.Room, states); err != nil && bridge.CodeOf(err) != bridge.NotFound {
				return nil, api.TwirpError(err)
			}
		}
		all = append(all, s.info(k, states[ingressID(k)]))
	}
	return all, nil
}

// readStates adds the states of the ingresses that publish into a room, by ID.
func (s ingressService) readStates(ctx context.Context, room bridge.RoomID, states map[string]*livekit.IngressState) error {
	return s.server.rooms.AsModerator(ctx, room, func(x *bridge.Session) error {
		for _, p := range slices.Concat(x.At.Participants, x.At.Elsewhere) {
			if info := ingressOf(x.At.Room, p); info != nil {
				pubs := slices.DeleteFunc(slices.Clone(x.At.Publications), func(pub bridge.Publication) bool { return pub.Owner != p.ID })
				info.State.Tracks = describe(p, pubs).GetTracks()
				states[info.GetIngressId()] = info.GetState()
			}
		}
		return nil
	})
}

// info converts an ingress. A nil state means that it is inactive.
func (s ingressService) info(k persist.StreamKey, state *livekit.IngressState) *livekit.IngressInfo {
	i := storedIngress(k)
	i.State = cmp.Or(state, &livekit.IngressState{})
	if secret := s.streamKey(k.ID); persist.HashStreamKey(secret) == k.Hash { // false after the identity key has changed
		i.StreamKey = string(secret)
	}
	return i
}
