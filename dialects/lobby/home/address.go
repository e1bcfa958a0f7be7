package home

import (
	"context"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

type addressDoc struct {
	URL      string `json:"url"`
	Knocking bool   `json:"knocking"`
}

func (s *Server) describeAddress(r *request, i persist.Invite) *addressDoc {
	return &addressDoc{mailed.AddressURL(s.env.Outside.Shared(r.Request), i), i.Good(time.Now())}
}

// ensureAddress gives an address to a room that was stored without one, as by another API.
func (s *Server) ensureAddress(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnRoom(ctx, r)
	if err != nil {
		return nil, err
	}
	i, err := s.schedule.EnsureAddress(ctx, s.actor(r), m)
	return s.describeAddress(r, i), err
}

func (s *Server) changeAddress(ctx context.Context, r *request) (any, error) {
	var form struct{ Knocking, Replace bool }
	m, err := s.loadOwnRoom(ctx, r)
	if err == nil {
		err = r.decode(&form)
	}
	if err != nil {
		return nil, err
	}
	if !form.Replace {
		i, err := s.schedule.SetKnocking(ctx, s.actor(r), m, form.Knocking)
		return s.describeAddress(r, i), err
	}
	i, saved, err := s.schedule.ReplaceAddress(ctx, s.actor(r), m, form.Knocking)
	doc := struct {
		*addressDoc
		savedDoc
	}{addressDoc: s.describeAddress(r, i)}
	doc.savedDoc, err = describeSaved(saved, err)
	return doc, err
}
