package livekit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// maxRulePIN is the number of digits that a caller can enter.
const maxRulePIN = 16

// trunkRoute validates a trunk and returns its stored form.
func trunkRoute(t *livekit.SIPInboundTrunkInfo) (*persist.CallRoute, error) {
	_, invalid := dialects.ParseNetworks(t.GetAllowedAddresses())
	switch err := t.Validate(); {
	case err != nil:
		return nil, twirp.InvalidArgument.Error(err.Error())
	case invalid != nil:
		return nil, invalid
	case (t.GetAuthUsername() == "") != (t.GetAuthPassword() == ""):
		return nil, twirp.InvalidArgumentError("auth_username", "must be set together with auth_password")
	case len(t.GetHeaders())+len(t.GetHeadersToAttributes())+len(t.GetAttributesToHeaders()) > 0 || t.GetIncludeHeaders() != 0 || t.GetMaxCallDuration().AsDuration() != 0:
		return nil, twirp.Unimplemented.Error("a trunk's SIP headers and max_call_duration are not supported")
	}
	source := proto.CloneOf(t)
	source.AuthPassword = ""
	data, err := proto.Marshal(source)
	return &persist.CallRoute{ID: t.GetSipTrunkId(), Secret: bridge.Secret(t.GetAuthPassword()), Source: data, Trunk: &persist.Trunk{
		Addresses: t.GetAllowedAddresses(), Numbers: t.GetNumbers(), Callers: t.GetAllowedNumbers(), Username: t.GetAuthUsername(),
		Encrypted: requiresSRTP(t),
	}}, err
}

func requiresSRTP(route interface {
	GetMedia() *livekit.SIPMediaConfig
	GetMediaEncryption() livekit.SIPMediaEncryption
},
) bool {
	return cmp.Or(route.GetMedia().GetEncryption(), route.GetMediaEncryption()) == livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE
}

// trunkInfo is the reverse of trunkRoute. It returns nil unless the route is a trunk.
func trunkInfo(r persist.CallRoute) *livekit.SIPInboundTrunkInfo {
	t := &livekit.SIPInboundTrunkInfo{}
	if r.Trunk == nil || proto.Unmarshal(r.Source, t) != nil {
		return nil
	}
	t.AuthPassword = string(r.Secret)
	return t
}

// pinOf returns the PIN field of a rule, whichever its type.
func pinOf(r *livekit.SIPDispatchRule) *string {
	switch {
	case r.GetDispatchRuleDirect() != nil:
		return &r.GetDispatchRuleDirect().Pin
	case r.GetDispatchRuleIndividual() != nil:
		return &r.GetDispatchRuleIndividual().Pin
	case r.GetDispatchRuleCallee() != nil:
		return &r.GetDispatchRuleCallee().Pin
	}
	return new(string)
}

// ruleRoute validates a dispatch rule and returns its stored form.
func (srv *server) ruleRoute(r *livekit.SIPDispatchRuleInfo) (*persist.CallRoute, error) {
	pin := *pinOf(r.GetRule())
	switch err := r.Validate(); {
	case err != nil:
		return nil, twirp.InvalidArgument.Error(err.Error())
	case len(pin) > maxRulePIN || strings.Trim(pin, "0123456789") != "":
		return nil, twirp.InvalidArgumentError("pin", "must have at most 16 digits")
	case len(r.GetRoomConfig().GetAgents()) > 0 || r.GetRoomConfig().GetEgress() != nil || r.GetRoomPreset() != "" || requiresSRTP(r):
		return nil, twirp.Unimplemented.Error("a dispatch rule's agents, egress, room_preset and required encryption are not supported")
	}
	rule, err := roomSelection(r.GetRule())
	if err != nil {
		return nil, err
	}
	room := bridge.RoomID(rule.Room)
	rule.Trunks, rule.Numbers, rule.Callers, rule.HideNumber = r.GetTrunkIds(), r.GetNumbers(), r.GetInboundNumbers(), r.GetHidePhoneNumber()
	rule.Spec, rule.Private = srv.rooms.WithAccessRules(api.RoomSpec(room, r.GetRoomConfig())), !srv.rooms.IsOpen(room)
	rule.Attrs, rule.AttrPrefix = map[string]string{}, attrOwn+"sip."
	for key, value := range r.GetAttributes() {
		rule.Attrs[attrOwn+key] = value
	}
	if r.GetMetadata() != "" {
		rule.Attrs[attrMetadata] = r.GetMetadata()
	}
	source := proto.CloneOf(r)
	*pinOf(source.GetRule()) = ""
	data, err := proto.Marshal(source)
	return &persist.CallRoute{ID: r.GetSipDispatchRuleId(), Rule: &rule, Secret: bridge.Secret(pin), Source: data}, err
}

// roomSelection returns the fields of a rule that name the room.
func roomSelection(r *livekit.SIPDispatchRule) (rule persist.DispatchRule, err error) {
	switch direct, individual, callee := r.GetDispatchRuleDirect(), r.GetDispatchRuleIndividual(), r.GetDispatchRuleCallee(); {
	case direct != nil:
		rule.Room = direct.GetRoomName()
		_, err = bridge.Normalize(rule.Room)
	case individual != nil:
		rule.Room, rule.Append, rule.Random = individual.GetRoomPrefix(), persist.AppendCaller, !individual.GetNoRandomness()
	case callee != nil:
		rule.Room, rule.Append, rule.Random = callee.GetRoomPrefix(), persist.AppendCallee, callee.GetRandomize()
	default:
		err = twirp.RequiredArgumentError("rule")
	}
	if bridge.RoomID(rule.Room).Internal() {
		err = twirp.InvalidArgumentError("rule", "must not have * in the room's name")
	}
	return rule, err
}

// ruleInfo is the reverse of ruleRoute. It returns nil unless the route is a dispatch rule.
func ruleInfo(r persist.CallRoute) *livekit.SIPDispatchRuleInfo {
	info := &livekit.SIPDispatchRuleInfo{}
	if r.Rule == nil || proto.Unmarshal(r.Source, info) != nil {
		return nil
	}
	*pinOf(info.GetRule()) = string(r.Secret)
	return info
}

// checkConflicts refuses a route that would serve the same calls as another.
func checkConflicts(r persist.CallRoute, others []persist.CallRoute) error {
	for _, o := range others {
		if a, b := r.Trunk, o.Trunk; a != nil && b != nil && a.Username == b.Username && overlap(a.Addresses, b.Addresses) && overlap(a.Numbers, b.Numbers) && overlap(a.Callers, b.Callers) {
			return twirp.InvalidArgument.Errorf("conflicting inbound SIP trunks: %s accepts the same calls", o.ID)
		}
		if a, b := r.Rule, o.Rule; a != nil && b != nil && r.Secret == o.Secret && overlap(a.Trunks, b.Trunks) && overlap(a.Numbers, b.Numbers) && overlap(a.Callers, b.Callers) {
			return twirp.InvalidArgument.Errorf("conflicting SIP dispatch rules: %s has the same trunk, numbers and PIN", o.ID)
		}
	}
	return nil
}

// overlap reports whether two lists are both empty or have a common entry.
func overlap(a, b []string) bool {
	return len(a)+len(b) == 0 || slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
