package spreed

import (
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// checkFields returns an error if one of the fields exceeds Limits.FieldSize.
func (h *connHandler) checkFields(fields ...string) error {
	for _, f := range fields {
		if limit := int(h.cfg.Limits.FieldSize); len(f) > limit {
			return bridge.Errorf(bridge.BadRequest, "a field is longer than %d bytes (dialects.spreed.limits.field_size)", limit)
		}
	}
	return nil
}

// retainedFields returns the short fields of a request that may outlive it. The Mid of a chat
// message is checked where messages from data channels arrive, too.
func retainedFields(r wire.Request) []string {
	all := []string{r.Iid}
	if h := r.Hello; h != nil {
		all = append(all, h.RoomName(), h.Type, h.Ua)
	}
	if r.Conference != nil {
		all = append(all, r.Conference.ID)
	}
	if r.Sessions != nil && r.Sessions.Sessions != nil {
		all = append(all, r.Sessions.Sessions.Token)
	}
	if r.Offer != nil {
		all = append(all, descriptionFields(r.Offer.Offer)...)
	}
	if r.Answer != nil {
		all = append(all, descriptionFields(r.Answer.Answer)...)
	}
	if r.Candidate != nil {
		var c wire.ICE
		_ = json.Unmarshal(r.Candidate.Candidate, &c) // an invalid candidate is not stored
		all = append(all, c.Candidate, c.SDPMid)
	}
	return all
}

func descriptionFields(o wire.Object) []string {
	var d wire.Description
	_ = json.Unmarshal(o, &d) // an invalid offer or answer is not stored
	return []string{d.Conference, d.Token, string(d.ID), origin(d.SDP)}
}

// checkPending returns an error if size more bytes of offers or candidates would exceed
// Limits.PendingSize.
func (cs *calls) checkPending(size int) error {
	for _, l := range cs.order {
		size += len(l.offer)
		for _, c := range l.early {
			size += len(c.Text) + len(c.Mid)
		}
	}
	if limit := int(cs.handler().cfg.Limits.PendingSize); size > limit {
		return bridge.Errorf(bridge.BadRequest, "unanswered calls exceed %d bytes (dialects.spreed.limits.pending_size)", limit)
	}
	return nil
}
