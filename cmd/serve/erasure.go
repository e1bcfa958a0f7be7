package serve

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/store"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

// Erased is the result of an erasure.
type Erased struct {
	Covered       store.Person
	Counts        store.Counts
	Cancellations int      // queued mails
	NotNotified   []string // the invitees who get no cancellation
	MailError     error    // the reason for the last of those
}

// ResolvePerson adds the users that the person's addresses name unambiguously. The store alone does not know the
// addresses of a user file. It also adds the IDs under which Spreed's users join rooms.
func (m *Maintenance) ResolvePerson(ctx context.Context, who store.Person) store.Person {
	for _, user := range who.Users {
		if id := dialects.ParticipantUser(user); !slices.Contains(who.Users, id) {
			who.Users = append(slices.Clip(who.Users), id)
		}
	}
	users, _ := openDirectory(&m.cfg, m.DB, slog.New(slog.DiscardHandler)) // the stored accounts suffice without a file
	for _, address := range who.Mails {
		if id, err := users.Resolve(ctx, address, ""); err == nil {
			who.Users = append(slices.Clip(who.Users), id)
		}
	}
	return who
}

// ErasePerson cancels a person's meetings, erases the person's records, and revokes the logins of the person's accounts.
func (m *Maintenance) ErasePerson(ctx context.Context, who store.Person) (e Erased, err error) {
	if e.Covered, err = m.PrepareErasure(ctx, who); err != nil {
		return e, err
	}
	env := m.newScheduleEnv()
	for _, user := range e.Covered.Users {
		// The user must create nothing meanwhile, and a second run may no longer find the account of an address.
		if _, err := env.Revocations.RevokeLogins(ctx, user, admin.DefaultRefuseUndated); err != nil {
			return e, fmt.Errorf("revoking the logins of %s failed: %w", user, err)
		}
		if err := m.withdrawInvitations(ctx, env, user, &e); err != nil {
			return e, err
		}
	}
	e.Covered, e.Counts, err = m.Erase(ctx, who, func(covered store.Person) error {
		for _, user := range covered.Users {
			if _, err := env.Revocations.Revoke(ctx, user, admin.DefaultRefuseUndated); err != nil {
				return fmt.Errorf("revoking the logins of %s failed: %w", user, err)
			}
		}
		return nil
	})
	if err != nil {
		return e, err
	}
	return e, m.Scrub(ctx)
}

func (m *Maintenance) newScheduleEnv() mailed.Env {
	log := slog.New(slog.DiscardHandler)
	languages, _ := catalog.New(m.cfg.Languages) // the configuration is validated
	env := mailed.Env{
		Store: m.DB, IDs: dialects.NewIDs(m.identity), Log: log, CalendarDomain: calendarDomain(&m.cfg), Catalog: languages,
		Revocations: gate.NewRevocations(func() gate.TicketStore { return m.Tickets() }, log),
	}
	if m.cfg.Mail.Server != "" {
		env.Mail = notify.Queue{Config: m.cfg.Mail, Mails: m.Mails()}
	}
	return env
}

// withdrawInvitations cancels each meeting of a user in one transaction with its mails, so that a repeated erasure neither
// loses nor repeats them.
func (m *Maintenance) withdrawInvitations(ctx context.Context, env mailed.Env, user bridge.UserID, e *Erased) error {
	account := persist.AccountOf(user)
	owned, err := m.Owners().ListOwned(ctx, account, "")
	if err != nil {
		return err
	}
	for _, meeting := range owned {
		if meeting.ID.IsZero() || meeting.Cancelled || schedule.HasEnded(meeting, time.Now()) {
			continue
		}
		var out mail.Outbox
		err := m.Atomically(ctx, func(ctx context.Context) (err error) {
			out, err = schedule.New(env).CancelForErasure(ctx, meeting.ID, e.Covered.Mails)
			out.Send(ctx)
			return bridge.IgnoreCode(err, bridge.NotFound)
		})
		if err != nil {
			return err
		}
		e.Cancellations += out.CountQueued()
		if out.MailError != nil {
			e.NotNotified, e.MailError = append(e.NotNotified, out.NotNotified...), out.MailError
		}
	}
	revoked, err := env.Revocations.RevokedAt(ctx, account.Issuer())
	if err != nil {
		return err
	}
	return m.DeactivateInvites(ctx, account, revoked)
}
