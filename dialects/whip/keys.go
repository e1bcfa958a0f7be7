package whip

import (
	"cmp"
	"context"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// VerifyKey implements dialects.WHIP.
func (s *Service) VerifyKey(r *http.Request, secret bridge.Secret, accept func(persist.StreamKey) bool) (persist.StreamKey, error) {
	if secret == "" {
		return persist.StreamKey{}, bridge.Errorf(bridge.Unauthenticated, "the request has no stream key: send one as the bearer token")
	}
	k, err := s.opts.Keys.Find(r.Context(), secret)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return persist.StreamKey{}, err
	}
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Secret: secret, Unguessable: true}
	switch err := bridge.VerifySecret(r.Context(), s.env.Gate, who, err == nil && accept(k)); bridge.CodeOf(err) {
	case 0:
		if k.Disabled {
			return persist.StreamKey{}, bridge.Errorf(bridge.Forbidden, "the stream key is disabled")
		}
		return k, nil
	case bridge.WrongSecret:
		return persist.StreamKey{}, bridge.Errorf(bridge.Unauthenticated, "the stream key is unknown, has expired, or is for another URL")
	default:
		return persist.StreamKey{}, err
	}
}

// Keys implements dialects.WHIP.
func (s *Service) Keys() persist.StreamKeys { return managedKeys{s.opts.Keys, s} }

// managedKeys limits the number of keys, and ends the sessions of keys that no longer admit to their room.
type managedKeys struct {
	persist.StreamKeys
	service *Service
}

// Create implements persist.StreamKeys.
func (m managedKeys) Create(ctx context.Context, k persist.StreamKey) error {
	_, stored, err := m.List(ctx, k.Dialect, "", 0)
	if err != nil {
		return err
	}
	if most := m.service.opts.MaxKeys; stored >= most {
		m.service.limited.Add(1)
		return bridge.Errorf(bridge.TooMany, "the limit of %d stream keys is reached (whip.max_keys)", most)
	}
	room, err := m.service.env.Host.Lookup(ctx, k.Room)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	k.Bind(room)
	return m.StreamKeys.Create(ctx, k)
}

// Change implements persist.StreamKeys.
func (m managedKeys) Change(ctx context.Context, id bridge.UUID, change func(*persist.StreamKey) error) (persist.StreamKey, error) {
	var room bridge.RoomID
	k, err := m.StreamKeys.Change(ctx, id, func(k *persist.StreamKey) error {
		room = k.Room
		err := change(k)
		if k.Room != room {
			k.Realm = "" // bound again at its next use
		}
		return err
	})
	if err != nil || admitsTo(k, room) {
		return k, err
	}
	return k, m.service.revokeKey(ctx, id)
}

func admitsTo(k persist.StreamKey, room bridge.RoomID) bool { return !k.Disabled && k.Room == room }

// Delete implements persist.StreamKeys. It also stores a revocation, because the nodes can restore only that if a
// failover of the database loses the deletion.
func (m managedKeys) Delete(ctx context.Context, id bridge.UUID) error {
	k, err := m.Get(ctx, id)
	if err == nil {
		err = m.StreamKeys.Delete(ctx, id)
	}
	if err != nil {
		return err
	}
	return cmp.Or(m.service.revokeKey(ctx, id), m.service.env.Revocations.RetireGrant(ctx, k.Grant().ID))
}

// revokeKey ends the sessions of a key on all nodes. A node that misses the request notices within keyCheckInterval.
func (s *Service) revokeKey(ctx context.Context, id bridge.UUID) error {
	s.endSessionsOf(ctx, id)
	return s.broadcast(ctx, request{RevokedKey: id})
}

// endSessionsOf ends this node's sessions of a key, and waits until they have left.
func (s *Service) endSessionsOf(ctx context.Context, key bridge.UUID) {
	var ending []*session
	s.withTable(func(t sessionTable) {
		for _, s := range t {
			if s.Key.ID == key {
				s.cancel(endReason(bridge.ByModerator))
				ending = append(ending, s)
			}
		}
	})
	for _, s := range ending {
		s.wait(ctx)
	}
}
