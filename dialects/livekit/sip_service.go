package livekit

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/types/known/timestamppb"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
)

// sipService implements the inbound part of the SIP service. It stores trunks and dispatch rules, which the SIP
// dialect of every node applies.
type sipService struct{ server *server }

const (
	trunkPrefix = "ST_"
	rulePrefix  = "SDR_"
)

func isSIPAdmin(p *auth.ClaimGrants) bool { return p.SIP != nil && p.SIP.Admin }

func errNoOutbound() error {
	return twirp.Unimplemented.Error("this server does not place or transfer calls")
}

func errNoSensitiveInput() error {
	return twirp.Unimplemented.Error("only LiveKit Cloud has sensitive inputs")
}

func errNoRoute() error {
	return bridge.Errorf(bridge.NotFound, "there is no such trunk or dispatch rule")
}

func (s sipService) routes(ctx context.Context) ([]persist.CallRoute, error) {
	if err := api.RequireGrant(ctx, isSIPAdmin); err != nil {
		return nil, err
	}
	all, err := s.server.env.Store.DialIns().Routes(ctx)
	return all, api.TwirpError(err)
}

// change replaces a route by the result of f, or deletes it if that is nil. f receives the zero route if there is none.
func (s sipService) change(ctx context.Context, id string, f func(old persist.CallRoute) (*persist.CallRoute, error)) error {
	if err := api.RequireGrant(ctx, isSIPAdmin); err != nil {
		return err
	}
	return api.TwirpError(s.server.env.Store.DialIns().ChangeRoute(ctx, id, func(all []persist.CallRoute) (*persist.CallRoute, error) {
		var old persist.CallRoute
		if i := slices.IndexFunc(all, func(r persist.CallRoute) bool { return r.ID == id }); i >= 0 {
			old = all[i]
			all = slices.Delete(all, i, i+1)
		} else if len(all) >= s.server.cfg.MaxSIPRoutes {
			return nil, bridge.Errorf(bridge.TooMany, "there are %d trunks and dispatch rules (dialects.livekit.max_sip_routes)", len(all))
		}
		r, err := f(old)
		if r == nil || err != nil {
			return nil, err
		}
		r.Issuer, r.Issued = issuerOf(ctx), time.Now()
		return r, checkConflicts(*r, all)
	}))
}

// CreateSIPInboundTrunk implements livekit.SIP.
func (s sipService) CreateSIPInboundTrunk(ctx context.Context, q *livekit.CreateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	id, t := trunkPrefix+rand.Text()[:12], q.GetTrunk()
	return t, s.change(ctx, id, func(persist.CallRoute) (*persist.CallRoute, error) {
		if t == nil {
			return nil, twirp.RequiredArgumentError("trunk")
		}
		t.SipTrunkId, t.CreatedAt, t.UpdatedAt = id, timestamppb.Now(), timestamppb.Now()
		return trunkRoute(t)
	})
}

// UpdateSIPInboundTrunk implements livekit.SIP.
func (s sipService) UpdateSIPInboundTrunk(ctx context.Context, q *livekit.UpdateSIPInboundTrunkRequest) (t *livekit.SIPInboundTrunkInfo, err error) {
	err = s.change(ctx, q.GetSipTrunkId(), func(old persist.CallRoute) (_ *persist.CallRoute, err error) {
		was := trunkInfo(old)
		action, ok := q.GetAction().(livekit.UpdateSIPInboundTrunkRequestAction)
		switch {
		case was == nil:
			return nil, errNoRoute()
		case !ok:
			return nil, twirp.RequiredArgumentError("action")
		}
		if t, err = action.Apply(was); err != nil {
			return nil, twirp.InvalidArgument.Error(err.Error())
		}
		t.SipTrunkId, t.CreatedAt, t.UpdatedAt = old.ID, was.GetCreatedAt(), timestamppb.Now()
		return trunkRoute(t)
	})
	return t, err
}

// GetSIPInboundTrunk implements livekit.SIP.
func (s sipService) GetSIPInboundTrunk(ctx context.Context, q *livekit.GetSIPInboundTrunkRequest) (*livekit.GetSIPInboundTrunkResponse, error) {
	all, err := s.routes(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if r.Trunk != nil && r.ID == q.GetSipTrunkId() {
			return &livekit.GetSIPInboundTrunkResponse{Trunk: trunkInfo(r)}, nil
		}
	}
	return nil, api.TwirpError(errNoRoute())
}

// listPage returns the items that a list request selects. A list by IDs has the order of the IDs; any other is sorted
// by ID.
func listPage[T any, P interface {
	*T
	ID() string
}](routes []persist.CallRoute, info func(persist.CallRoute) P, filter func([]P) []P, page *livekit.Pagination,
) (items []P) {
	for _, r := range routes {
		if item := info(r); item != nil {
			items = append(items, item)
		}
	}
	slices.SortFunc(items, func(a, b P) int { return strings.Compare(a.ID(), b.ID()) })
	items = slices.DeleteFunc(filter(items), func(item P) bool { return item == nil })
	if limit := int(page.GetLimit()); limit > 0 {
		items = items[:min(limit, len(items))]
	}
	return items
}

// ListSIPInboundTrunk implements livekit.SIP.
func (s sipService) ListSIPInboundTrunk(ctx context.Context, q *livekit.ListSIPInboundTrunkRequest) (*livekit.ListSIPInboundTrunkResponse, error) {
	all, err := s.routes(ctx)
	return &livekit.ListSIPInboundTrunkResponse{Items: listPage(all, trunkInfo, q.FilterSlice, q.GetPage())}, err
}

// ListSIPTrunk implements livekit.SIP.
//
//nolint:staticcheck // the method is deprecated, but part of the interface
func (s sipService) ListSIPTrunk(ctx context.Context, q *livekit.ListSIPTrunkRequest) (*livekit.ListSIPTrunkResponse, error) {
	inbound, err := s.ListSIPInboundTrunk(ctx, &livekit.ListSIPInboundTrunkRequest{Page: q.GetPage()})
	out := &livekit.ListSIPTrunkResponse{}
	for _, t := range inbound.GetItems() {
		out.Items = append(out.Items, t.AsTrunkInfo())
	}
	return out, err
}

// DeleteSIPTrunk implements livekit.SIP.
//
//nolint:staticcheck // the result's type is deprecated
func (s sipService) DeleteSIPTrunk(ctx context.Context, q *livekit.DeleteSIPTrunkRequest) (t *livekit.SIPTrunkInfo, err error) {
	err = s.change(ctx, q.GetSipTrunkId(), func(old persist.CallRoute) (*persist.CallRoute, error) {
		if old.Trunk == nil {
			return nil, errNoRoute()
		}
		t = trunkInfo(old).AsTrunkInfo()
		return nil, nil
	})
	return t, err
}

// checkScope refuses a direct rule for a room that is closed to applications. The SIP dialect checks each call too.
func (s sipService) checkScope(ctx context.Context, rule *livekit.SIPDispatchRule) error {
	err := api.RequireGrant(ctx, isSIPAdmin)
	if room, invalid := bridge.Normalize(rule.GetDispatchRuleDirect().GetRoomName()); err == nil && invalid == nil {
		err = s.server.rooms.CheckScope(ctx, room)
	}
	return api.TwirpError(err)
}

// CreateSIPDispatchRule implements livekit.SIP.
func (s sipService) CreateSIPDispatchRule(ctx context.Context, q *livekit.CreateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	id, r := rulePrefix+rand.Text()[:12], q.DispatchRuleInfo()
	if err := s.checkScope(ctx, r.GetRule()); err != nil {
		return nil, err
	}
	return r, s.change(ctx, id, func(persist.CallRoute) (*persist.CallRoute, error) {
		r.SipDispatchRuleId, r.CreatedAt, r.UpdatedAt = id, timestamppb.Now(), timestamppb.Now()
		return s.server.ruleRoute(r)
	})
}

// UpdateSIPDispatchRule implements livekit.SIP.
func (s sipService) UpdateSIPDispatchRule(ctx context.Context, q *livekit.UpdateSIPDispatchRuleRequest) (r *livekit.SIPDispatchRuleInfo, err error) {
	if err := s.checkScope(ctx, cmp.Or(q.GetReplace().GetRule(), q.GetUpdate().GetRule())); err != nil {
		return nil, err
	}
	err = s.change(ctx, q.GetSipDispatchRuleId(), func(old persist.CallRoute) (_ *persist.CallRoute, err error) {
		was := ruleInfo(old)
		action, ok := q.GetAction().(livekit.UpdateSIPDispatchRuleRequestAction)
		switch {
		case was == nil:
			return nil, errNoRoute()
		case !ok:
			return nil, twirp.RequiredArgumentError("action")
		}
		if r, err = action.Apply(was); err != nil {
			return nil, twirp.InvalidArgument.Error(err.Error())
		}
		r.SipDispatchRuleId, r.CreatedAt, r.UpdatedAt = old.ID, was.GetCreatedAt(), timestamppb.Now()
		return s.server.ruleRoute(r)
	})
	return r, err
}

// ListSIPDispatchRule implements livekit.SIP.
func (s sipService) ListSIPDispatchRule(ctx context.Context, q *livekit.ListSIPDispatchRuleRequest) (*livekit.ListSIPDispatchRuleResponse, error) {
	all, err := s.routes(ctx)
	return &livekit.ListSIPDispatchRuleResponse{Items: listPage(all, ruleInfo, q.FilterSlice, q.GetPage())}, err
}

// DeleteSIPDispatchRule implements livekit.SIP.
func (s sipService) DeleteSIPDispatchRule(ctx context.Context, q *livekit.DeleteSIPDispatchRuleRequest) (r *livekit.SIPDispatchRuleInfo, err error) {
	err = s.change(ctx, q.GetSipDispatchRuleId(), func(old persist.CallRoute) (*persist.CallRoute, error) {
		if r = ruleInfo(old); r == nil {
			return nil, errNoRoute()
		}
		return nil, nil
	})
	return r, err
}

// CreateSIPOutboundTrunk implements livekit.SIP.
func (sipService) CreateSIPOutboundTrunk(context.Context, *livekit.CreateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	return nil, errNoOutbound()
}

// UpdateSIPOutboundTrunk implements livekit.SIP.
func (sipService) UpdateSIPOutboundTrunk(context.Context, *livekit.UpdateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	return nil, errNoOutbound()
}

// GetSIPOutboundTrunk implements livekit.SIP.
func (sipService) GetSIPOutboundTrunk(context.Context, *livekit.GetSIPOutboundTrunkRequest) (*livekit.GetSIPOutboundTrunkResponse, error) {
	return nil, errNoOutbound()
}

// ListSIPOutboundTrunk implements livekit.SIP.
func (sipService) ListSIPOutboundTrunk(context.Context, *livekit.ListSIPOutboundTrunkRequest) (*livekit.ListSIPOutboundTrunkResponse, error) {
	return nil, errNoOutbound()
}

// CreateSIPParticipant implements livekit.SIP.
func (sipService) CreateSIPParticipant(context.Context, *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	return nil, errNoOutbound()
}

// TransferSIPParticipant implements livekit.SIP.
func (sipService) TransferSIPParticipant(context.Context, *livekit.TransferSIPParticipantRequest) (*livekit.TransferSIPParticipantResponse, error) {
	return nil, errNoOutbound()
}

// StartSIPSensitiveInput implements livekit.SIP.
func (sipService) StartSIPSensitiveInput(context.Context, *livekit.StartSIPSensitiveInputRequest) (*livekit.SensitiveInputInfo, error) {
	return nil, errNoSensitiveInput()
}

// StopSIPSensitiveInput implements livekit.SIP.
func (sipService) StopSIPSensitiveInput(context.Context, *livekit.StopSIPSensitiveInputRequest) (*livekit.StopSensitiveInputResponse, error) {
	return nil, errNoSensitiveInput()
}

// ListSIPSensitiveInputs implements livekit.SIP.
func (sipService) ListSIPSensitiveInputs(context.Context, *livekit.ListSIPSensitiveInputsRequest) (*livekit.ListSensitiveInputsResponse, error) {
	return nil, errNoSensitiveInput()
}
