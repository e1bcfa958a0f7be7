package mail

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The reasons for which a recipient is skipped.
var (
	errUnverified = bridge.Errorf(bridge.Forbidden, "the account's mail address is not verified (oidc.trust_mail)")
	errNoAddress  = bridge.Errorf(bridge.NotFound, "a recipient has no mail address").WithReason("refusal.noMailAddress")
)

// logSkipped logs that a recipient gets no mail. It returns the unverified address, if there is one, and the reason.
// The account may be zero.
func (s Sender) logSkipped(ctx context.Context, meeting persist.MeetingID, id persist.AccountID) (address string, reason error) {
	if s.Env.Mail == nil {
		return "", ErrNoServer
	}
	reason = errNoAddress
	if account, err := s.Env.Store.Accounts().Get(ctx, id); err == nil && IsAddress(account.Mail) {
		address, reason = account.Mail, errUnverified
	}
	s.Env.Log.Warn("skipped a recipient of mail about an event", "event", meeting, "account", id, "reason", bridge.MessageOf(reason))
	return address, reason
}
