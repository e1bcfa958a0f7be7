package home

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

const (
	day         = 24 * time.Hour
	maxLinkDays = 3650
)

// linkDoc is a stored invite. Its ID is that of its grant, so that the code appears in no path of the API.
type linkDoc struct {
	ID       bridge.GrantID `json:"id,omitempty"`
	URL      string         `json:"url,omitempty"`
	MailedTo string         `json:"mailed_to,omitempty"`
	Created  time.Time      `json:"created,omitzero"`
	Expires  time.Time      `json:"expires,omitzero"`
}

func (s *Server) describeLink(r *request, i persist.Invite) linkDoc {
	link := s.env.Outside.Shared(r.Request).JoinPath("invite", i.Code.String())
	return linkDoc{ID: i.Grant().ID, URL: link.String(), Created: i.Created, Expires: i.Expires}
}

// loadLinks returns the room in the request's path, with its invites, newest first.
func (s *Server) loadLinks(ctx context.Context, r *request) (persist.Meeting, []persist.Invite, error) {
	m, err := s.loadOwnRoom(ctx, r)
	if err != nil {
		return m, nil, err
	}
	invites, err := persist.ListAll(ctx, s.schedule.Invites().List, m.Room.Spec.ID)
	slices.Reverse(invites)
	return m, invites, err
}

// loadLink returns the room and the invite in the request's path. The invite may be revoked.
func (s *Server) loadLink(ctx context.Context, r *request) (persist.Meeting, persist.Invite, error) {
	m, invites, err := s.loadLinks(ctx, r)
	at := slices.IndexFunc(invites, func(i persist.Invite) bool { return string(i.Grant().ID) == r.PathValue("link") })
	if err != nil || at < 0 {
		return m, persist.Invite{}, cmp.Or(err, errNotFound("link"))
	}
	return m, invites[at], nil
}

func (s *Server) listLinks(ctx context.Context, r *request) (any, error) {
	m, invites, err := s.loadLinks(ctx, r)
	if err != nil {
		return nil, err
	}
	var doc struct {
		listDoc[linkDoc]
		Revoked []linkDoc   `json:"revoked,omitempty"`  // the last link of each invitee who has no valid one
		OpenURL string      `json:"open_url,omitempty"` // of a room that requires no invitation
		Address *addressDoc `json:"address,omitempty"`
	}
	if !m.Room.Spec.Invited {
		doc.OpenURL = s.env.Outside.Shared(r.Request).String() + "?room=" + url.QueryEscape(string(m.Room.Spec.ID))
	}
	addresses, err := s.listAddresses(ctx, m.Attendees)
	recipients := map[bridge.UserID]string{}
	for _, address := range addresses {
		recipients[mailed.Invitee(s.env.IDs, m.Room.Spec.ID, address)] = address
	}
	unlisted := maps.Clone(recipients)
	for _, i := range invites {
		switch {
		case !s.schedule.Links.IsActive(ctx, i):
		case i.Code.IsAddress():
			doc.Address = s.describeAddress(r, i)
		case i.Good(time.Now().Add(-day)): // a guest can stay and return after the expiry, so the link remains revocable
			link := s.describeLink(r, i)
			link.MailedTo = recipients[i.Grant().Invitee]
			doc.Items = append(doc.Items, link)
			delete(unlisted, i.Grant().Invitee)
		}
	}
	for _, i := range invites {
		if g := i.Grant(); unlisted[g.Invitee] != "" {
			doc.Revoked = append(doc.Revoked, linkDoc{ID: g.ID, MailedTo: unlisted[g.Invitee]})
			delete(unlisted, g.Invitee)
		}
	}
	return doc, err
}

func (s *Server) createLink(ctx context.Context, r *request) (any, error) {
	var form struct{ Days uint } // 0: no expiry
	m, err := s.loadOwnRoom(ctx, r)
	if err == nil {
		err = r.decode(&form)
	}
	if err != nil {
		return nil, err
	}
	if form.Days > maxLinkDays {
		return nil, bridge.Errorf(bridge.BadRequest, "a link can be valid for at most %d days, or without an expiry", maxLinkDays)
	}
	var expires time.Time
	if form.Days > 0 {
		expires = time.Now().Add(time.Duration(form.Days) * day)
	}
	i, err := s.schedule.CreateInvite(ctx, s.actor(r), m.Room.Spec.ID, expires)
	return s.describeLink(r, i), err
}

// replaceLink gives the invitee of a personal link a new one.
func (s *Server) replaceLink(ctx context.Context, r *request) (any, error) {
	m, link, err := s.loadLink(ctx, r)
	if err != nil {
		return nil, err
	}
	saved, err := s.schedule.ReplacePersonalLink(ctx, s.actor(r), m, link)
	doc := struct {
		savedDoc
		Mailed bool `json:"mailed"`
	}{Mailed: saved.CountQueued() > 0}
	doc.savedDoc, err = describeSaved(saved, err)
	return doc, err
}

// revokeLink also accepts a revoked link, because the previous attempt may have failed to end its sessions.
func (s *Server) revokeLink(ctx context.Context, r *request) (any, error) {
	_, link, err := s.loadLink(ctx, r)
	if err != nil {
		return nil, err
	}
	return nil, s.schedule.Links.RevokeInvite(ctx, link.Code, r.user.account())
}
