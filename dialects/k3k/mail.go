package k3k

import (
	"strconv"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects"
	"dragoman/dialects/internal/deps"
)

// notifyOfChange notifies the invitees if an event or an instance has changed in a way that their mails show.
func (srv *server) notifyOfChange(r *request, was, m persist.Meeting) {
	srv.notify(r, mail.OfChange(was, m))
}

// notifyOfDeletion sends the cancellation of a deleted event.
func (srv *server) notifyOfDeletion(r *request, m persist.Meeting) {
	m.Sequence++
	srv.notify(r, mail.Notice{Kind: mail.Cancellation, Meeting: m, To: m.Attendees})
}

// notify sends a notice about a change that stands even if the mail fails.
func (srv *server) notify(r *request, n mail.Notice) {
	_ = srv.sendNotice(r, n) // sendNotice has logged the error
}

func (r *request) suppressesMail() bool {
	suppress, err := strconv.ParseBool(r.URL.Query().Get("suppress_email_notification"))
	return err == nil && suppress
}

// checkMailBudget refuses a change of an event whose invitees could not be notified.
func (srv *server) checkMailBudget(r *request, was, m persist.Meeting) error {
	mailer, ok := srv.env.Mail.(persist.Budgeted)
	if !ok || !mail.OfChange(was, m).NeedsBudget() || r.suppressesMail() {
		return nil
	}
	return mailer.CheckBudget(r.me.ID, dialects.Remote(r.Request))
}

// sendNotice sends a notice, unless the request suppresses mail. It logs and returns the first error.
func (srv *server) sendNotice(r *request, n mail.Notice) error {
	if r.suppressesMail() {
		return nil
	}
	return mail.Sender{
		Env: deps.Of(srv.env), Organizer: mail.ContactOf(r.me), Account: r.me.ID, Remote: dialects.Remote(r.Request),
		Page: srv.env.Outside.MailedPage(r.Request), FrontendURL: srv.cfg.FrontendURL, CheckInviteLimit: srv.checkInviteLimit,
	}.Send(r.ctx(), n)
}
