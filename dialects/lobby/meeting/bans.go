package meeting

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
)

// banDoc omits the account, which only the operator may see.
type banDoc struct {
	ID          bridge.BanID `json:"id,omitempty"`
	Name        string       `json:"name,omitempty"`
	By          string       `json:"by,omitempty"`
	At          time.Time    `json:"at,omitzero"`
	AddressOnly bool         `json:"addressOnly"`
	ForMeeting  bool         `json:"forMeeting"`
}

func banOf(b bridge.BanRecord) banDoc {
	return banDoc{b.ID, b.Name, b.By, b.At, b.AddressOnly, b.ForMeeting}
}

// checkBanAccess requires a proven moderator in a defined room, whose bans may be the operator's.
func (ms *membership) checkBanAccess(action string) error {
	switch {
	case !ms.self.Can.Has(bridge.Kicking):
		return bridge.Errorf(bridge.Forbidden, "only moderators can %s", action).WithReason("refusal.moderatorsOnly")
	case !ms.session.Proven() && !ms.room.Realm.IsAdHoc():
		return bridge.ErrUnproven(action)
	}
	return nil
}

func (ms *membership) sendBans(ctx context.Context, q request) error {
	if err := ms.checkBanAccess("list bans"); err != nil {
		return err
	}
	env := ms.handler.conn.Env
	bans, err := access.ReadBans(ctx, env.Host, ms.session.MainRoom())
	if err != nil {
		return err
	}
	return ms.send("reply", fields{"id": q.ID, "bans": convert(bans, banOf)})
}

// previewBan replies with the scope and the duration that a ban of the target would have.
func (ms *membership) previewBan(ctx context.Context, q request) error {
	if !ms.self.Can.Has(bridge.Kicking) {
		return bridge.Errorf(bridge.Forbidden, "only moderators can ban").WithReason("refusal.moderatorsOnly")
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout) // the page can ban without a preview
	defer cancel()
	env := ms.handler.conn.Env
	at, err := bridge.ReadRoom(ctx, env.Host, ms.session.MainRoom(), bridge.AccessService)
	if err != nil {
		return err
	}
	all := slices.Concat(at.Participants, at.Elsewhere, at.Knocking)
	i := slices.IndexFunc(all, func(p bridge.Participant) bool { return p.ID == q.Target })
	if i < 0 {
		return errNoParticipant()
	}
	addressOnly := all[i].User == "" && all[i].Invitee == "" && all[i].Device == ""
	lasts := at.Room.Keep
	if !lasts && !addressOnly {
		record, err := env.Store.Checkpoints().Read(ctx, at.Room.ID)
		if err != nil {
			return err
		}
		lasts = record.Definition != nil
	}
	return ms.send("reply", fields{"id": q.ID, "ban": banDoc{AddressOnly: addressOnly, ForMeeting: !lasts}})
}

func (ms *membership) liftBan(ctx context.Context, q request) error {
	return ms.session.Do(ctx, bridge.LiftBan{ID: q.Ban})
}

func (ms *membership) liftBans(ctx context.Context, _ request) error {
	return ms.session.Do(ctx, bridge.LiftBans{})
}
