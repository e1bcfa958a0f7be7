package home

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
)

// accessForm holds the co-hosts of a room or a meeting, and the setting for who waits. Only getAccess returns it.
type accessForm struct {
	Waits   schedule.Waiting `json:"waits,omitempty"`   // empty: roomForm.WaitingRoom decides
	CoHosts []string         `json:"co_hosts,omitzero"` // mail addresses; nil: unchanged
}

func (s *Server) getAccess(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnRoom(ctx, r)
	if err != nil {
		return nil, err
	}
	doc := struct {
		accessForm
		ByID bool `json:"by_id"` // the room requires no invitation
	}{accessForm{CoHosts: []string{}}, !m.Room.Spec.Invited}
	if doc.Waits, err = s.schedule.FindWaiting(ctx, m.Room.Spec); err != nil {
		return nil, err
	}
	addresses, err := s.listAddresses(ctx, m.Attendees)
	for i, address := range addresses {
		if address != "" && m.Attendees[i].Role == bridge.Moderator {
			doc.CoHosts = append(doc.CoHosts, address)
		}
	}
	return doc, err
}

// checkAddresses validates a list of invitees or co-hosts.
func checkAddresses(all []string) error {
	for _, address := range all {
		if !mail.IsAddress(address) {
			return bridge.Errorf(bridge.BadRequest, "%.80q is not a mail address", address).
				WithReason("refusal.mailAddress", "address", bridge.Truncate(address, 80))
		}
	}
	return nil
}

// setCoHosts changes the roles of a meeting's attendees, and returns the addresses of the resulting attendees.
func (f accessForm) setCoHosts(m *persist.Meeting, addresses []string) []string {
	if f.CoHosts != nil {
		schedule.SetCoHosts(m, addresses, f.CoHosts)
	}
	addresses = slices.Clone(addresses)
	for _, added := range m.Attendees[len(addresses):] {
		addresses = append(addresses, added.Mail)
	}
	return addresses
}

// finishSaving applies a form to the address of a saved room or meeting, and returns the response. It does so even if
// another effect of the change has failed.
func (s *Server) finishSaving(ctx context.Context, r *request, f accessForm, saved schedule.Result, err error) (any, error) {
	if saved.Stored() {
		err = cmp.Or(err, s.schedule.ApplyToAddress(ctx, s.actor(r), saved.Meeting, f.Waits))
	}
	doc, err := describeSaved(saved, err)
	doc.UnknownCoHosts = s.listUnknownCoHosts(f.CoHosts)
	return doc, err
}

// listUnknownCoHosts returns the addresses with which no user can sign in. Only a user file lists all accounts.
func (s *Server) listUnknownCoHosts(addresses []string) []string {
	file, ok := s.cfg.Passwords.(*gate.Users)
	if !ok || s.cfg.OIDC != nil || len(addresses) == 0 {
		return nil
	}
	return file.ListUnknownAddresses(addresses)
}

// changeStandingRoom saves the form of a room that has or gets co-hosts. A removed co-host does not stay as an invitee,
// because the form could not show that.
func (s *Server) changeStandingRoom(ctx context.Context, r *request, room persist.Meeting, f roomForm) (any, error) {
	was, err := s.schedule.EnsureMeeting(ctx, s.actor(r), room, r.user.contact())
	if err != nil {
		return nil, err
	}
	addresses, err := s.listAddresses(ctx, was.Attendees)
	if err != nil {
		return nil, err
	}
	form := meetingForm{roomForm: f, About: was.About, Sequence: was.Sequence}
	for i, address := range addresses {
		stays := f.CoHosts == nil || was.Attendees[i].Role != bridge.Moderator // k3k can add invitees
		if stays && address != "" {
			form.Invitees = append(form.Invitees, address)
		}
	}
	return s.saveMeeting(ctx, r, was, form)
}
