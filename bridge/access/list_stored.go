package access

import (
	"cmp"
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// liveKit is the name of the dialect that has ingresses and API keys.
const liveKit = "livekit"

// addRoom adds the grants that follow from the room's own rules.
func (l *grantList) addRoom(ctx context.Context) error {
	info, err := l.host.Lookup(ctx, l.room.ID)
	if err != nil {
		return err
	}
	l.room = info
	if err := l.addOwner(ctx); bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	if role := info.RoleWithoutPassword(); role != bridge.NoRole && !info.Invited {
		if e := l.add(bridge.Grant{Role: role}, nil); info.Users {
			e.Kind = KindAccount
		}
	}
	for _, role := range []bridge.Role{bridge.Moderator, bridge.Speaker, bridge.Listener} {
		if info.Secured[role] {
			l.add(bridge.Grant{ID: bridge.PasswordGrantID(role), Kind: bridge.GrantPassword, Role: role}, nil)
		}
	}
	return nil
}

func (l *grantList) addOwner(ctx context.Context) error {
	r, err := l.host.stored.Rooms().Get(ctx, l.room.ID)
	if err != nil || r.Creator.IsZero() {
		return err
	}
	account, err := l.host.stored.Accounts().Get(ctx, r.Creator)
	l.add(bridge.Grant{Kind: KindOwner, Holder: cmp.Or(string(account.User), r.Creator.Issuer()), Role: bridge.Moderator}, nil)
	return err
}

func (l *grantList) addLinksAndCodes(ctx context.Context) error {
	all, err := l.host.stored.Grants().List(ctx, l.room.ID)
	for _, g := range all {
		g.Private = g.Kind == bridge.GrantLink
		l.add(g, func(ctx context.Context) error { return l.host.revokeListed(ctx, g) })
	}
	return err
}

func (l *grantList) addInvites(ctx context.Context) error {
	all, err := persist.ListAll(ctx, l.host.stored.Invites().List, l.room.ID)
	for _, i := range all {
		if i.Active {
			l.add(i.Grant(), func(ctx context.Context) error { return l.host.revokeInvite(ctx, i) })
		}
	}
	return err
}

func (l *grantList) addInviteesAndPINs(ctx context.Context) error {
	stored := l.host.stored
	number, err := stored.DialIns().OfRoom(ctx, l.room.ID)
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	hasNumber := err == nil
	if hasNumber {
		l.add(number.Grant(), func(ctx context.Context) error { return stored.DialIns().Delete(ctx, l.room.ID) })
	}
	m, err := stored.Meetings().OfRoom(ctx, l.room.ID, persist.AccountID{})
	for _, a := range m.Attendees {
		g := a.Grant(m.Meeting)
		if !a.Account.IsZero() {
			account, err := stored.Accounts().Get(ctx, a.Account)
			if bridge.IgnoreCode(err, bridge.NotFound) != nil {
				return err
			}
			g.Holder, a.Mail = cmp.Or(string(account.User), g.Holder), account.Mail
		}
		e := l.add(g, nil)
		if e.Kind, e.Role, e.Mail = KindInvitee, a.Role, a.Mail; hasNumber {
			l.add(persist.PersonalPIN{Number: number, Invitee: g, Organizer: m.Room.Creator}.Grant(), nil)
		}
		if hasNumber && a.Role == bridge.Moderator {
			l.add(persist.PersonalPIN{Number: number, Invitee: g, Organizer: m.Room.Creator, ForGuests: true}.Grant(), nil)
		}
	}
	return err
}

func (l *grantList) addStreamKeys(ctx context.Context) error {
	keys := l.host.stored.StreamKeys()
	for _, dialect := range []string{"", liveKit} {
		for offset, more := 0, true; more; {
			page, all, err := keys.List(ctx, dialect, l.room.ID, offset)
			if err != nil {
				return err
			}
			for _, k := range page {
				if e := l.add(k.Grant(), func(ctx context.Context) error { return keys.Delete(ctx, k.ID) }); k.Disabled {
					e.State = Disabled
				}
			}
			offset += len(page)
			more = len(page) > 0 && offset < all
		}
	}
	return nil
}

// addCallRules adds the dispatch rules that can yield the room's name.
func (l *grantList) addCallRules(ctx context.Context) error {
	dialIns, name := l.host.stored.DialIns(), string(l.room.ID)
	routes, err := dialIns.Routes(ctx)
	for _, r := range routes {
		if r.Rule != nil && (strings.TrimSpace(r.Rule.Room) == name || r.Rule.Append != "" && strings.HasPrefix(name, r.Rule.Room)) {
			l.add(r.Grant(), func(ctx context.Context) error {
				return dialIns.ChangeRoute(ctx, r.ID, func([]persist.CallRoute) (*persist.CallRoute, error) { return nil, nil })
			})
		}
	}
	return err
}
