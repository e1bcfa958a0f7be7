package player

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule/mail"
)

const (
	// dialectName is the dialect of the hidden participant that sends a notice.
	dialectName = "player"
	// sendTimeout limits each step of NotifyStarter. A queued mail is delivered later.
	sendTimeout = 5 * time.Second
)

// NotifyStarter reports a recording's new state to the moderator who has started it. The link is already sent at the
// start, because a moderator without an email address cannot be reached after the meeting.
func (s *Service) NotifyStarter(ctx context.Context, r recording.Recording) {
	if !r.HasFile() || r.Starter.IsZero() || r.State != recording.Starting && !r.State.Finished() {
		return
	}
	link, err := s.starterLink(ctx, r)
	switch {
	case err != nil:
	case r.State == recording.Starting:
		err = s.sendNotice(ctx, r, bridge.NewNotice("command.recording.link", "url", string(link.URL)))
	case isReady(r):
		err = errors.Join(s.sendNotice(ctx, r, describeReady(r, link)), s.sendMail(ctx, r, link))
	default:
		err = s.sendMail(ctx, r, link)
	}
	if err != nil && !errors.Is(err, errInvalidLink) {
		s.env.Log.Warn("sending the link of a recording failed", "recording", r.ID, "err", err)
	}
}

// RevokeStarter revokes the links that NotifyStarter has sent, and prevents further ones.
func (s *Service) RevokeStarter(ctx context.Context, r recording.Recording) error {
	return s.env.Revocations.RevokeGrant(ctx, newClaims(r.By, r.Created, 0).grant(r.ID).ID)
}

// describeReady returns the notice for a recording that isReady.
func describeReady(r recording.Recording, link recording.Link) bridge.Notice {
	if r.RetryAt.IsZero() {
		return bridge.NewNotice("command.recording.ready", "url", string(link.URL))
	}
	return bridge.NewNotice("command.recording.preliminary", "url", string(link.URL))
}

func isReady(r recording.Recording) bool {
	return r.State == recording.Complete || r.State == recording.LimitReached
}

// starterLink dates the link from the start of the recording, so that it does not undo a later revocation.
func (s *Service) starterLink(ctx context.Context, r recording.Recording) (recording.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	c := newClaims(r.By, r.Created, s.cfg.LinkLife)
	if err := s.checkGrant(ctx, r.ID, c.grant(r.ID)); errors.Is(err, errInvalidLink) { // each use checks it again
		return recording.Link{}, err
	}
	return s.newLink(r.ID, c)
}

// sendNotice notifies the starter, if that is still a moderator in any room of the meeting.
func (s *Service) sendNotice(ctx context.Context, r recording.Recording, n bridge.Notice) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	main := bridge.RoomID(r.RoomName())
	if room, err := s.env.Host.Lookup(ctx, r.Room); err == nil {
		main = cmp.Or(room.Parent, room.ID)
	}
	at, err := bridge.ReadRoom(ctx, s.env.Host, main, dialectName)
	if err != nil || at.Room.Created.After(r.Created) && !at.Room.Created.Equal(r.RoomCreated) { // a later room may reuse participant IDs
		return bridge.IgnoreGone(err)
	}
	all := slices.Concat(at.Participants, at.Elsewhere)
	i := slices.IndexFunc(all, func(p bridge.Participant) bool { return p.ID == r.Starter })
	if i < 0 && r.By != "" { // after a reload
		i = slices.IndexFunc(all, func(p bridge.Participant) bool { return p.User == r.By })
	}
	if i < 0 || !all[i].Can.Has(bridge.Managing) {
		return nil
	}
	group, _ := at.Room.Breakouts.Find(all[i].In)
	return bridge.IgnoreGone(bridge.RunCommands(ctx, s.env.Host, cmp.Or(group.Room, main), dialectName, n.Command(all[i].ID)))
}

// sendMail reports a finished recording to the starter's verified address, if there is one.
func (s *Service) sendMail(ctx context.Context, r recording.Recording, link recording.Link) error {
	if s.env.Mail == nil || r.By == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	account, err := s.env.Store.Accounts().Get(ctx, persist.AccountOf(r.By))
	if err != nil {
		return bridge.IgnoreGone(err)
	}
	if account.TrustedMail() == "" {
		s.env.Log.Warn("skipped the mail about a recording: the account has no verified mail address (oidc.trust_mail)", "recording", r.ID, "account", account.ID)
		return nil
	}
	m := composeMail(s.findLanguage(ctx, r, account), r, link)
	m.To, m.Sender = persist.Contact{Name: account.Name, Mail: account.Mail}, account.ID
	return errors.Join(s.env.Mail.Post(ctx, []persist.Mail{m})...)
}

// findLanguage returns the first enabled one among the languages of the meeting, of the starter's profile and of the site.
func (s *Service) findLanguage(ctx context.Context, r recording.Recording, starter persist.Account) *catalog.Language {
	meeting, _ := s.env.Schedule().FindRoom(ctx, bridge.RoomID(r.RoomName())) // not every room is stored
	return s.env.Catalog.Negotiate(meeting.Attrs[mail.AttrLanguage] + "," + starter.Attrs[mail.AttrProfileLanguage])
}

func composeMail(l *catalog.Language, r recording.Recording, link recording.Link) persist.Mail {
	var subject, outcome bridge.NoticeKind = "mail.recording.readySubject", "mail.recording.ready"
	if !isReady(r) {
		subject, outcome = "mail.recording.failedSubject", "mail.recording.failed"
	} else if !r.RetryAt.IsZero() {
		outcome = "mail.recording.preliminary"
	}
	layout := l.Text("mail.dateLayout") + ", 15:04 MST"
	text := l.Text(outcome, "title", bridge.Quote(titleOf(r)), "time", r.Created.UTC().Format(layout), "reason", recording.DescribeReasons(r.Reason)) + "\n"
	if !r.RetryAt.IsZero() {
		text += l.Text("mail.recording.retry") + "\n"
	}
	if len(r.Files) > 0 {
		text += "\n" + l.Text("mail.recording.link", "url", string(link.URL), "time", link.Expires.Format(layout)) + "\n"
	}
	return persist.Mail{Subject: l.Text(subject, "title", titleOf(r)), Text: text}
}

func titleOf(r recording.Recording) string { return bridge.SingleLine(cmp.Or(r.Title, r.RoomName())) }
