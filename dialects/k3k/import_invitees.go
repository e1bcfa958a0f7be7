package k3k

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

// inviteeImport holds the state of the import of an event's invitees.
type inviteeImport struct {
	record    *sourceRecord // of the event
	source    []sourceInvitee
	omitted   int                          // erased users
	addresses map[persist.AccountID]string // of the stored attendees that the controller does not list

	laterMembers, laterRoles laterEdit // only for an adopted record
}

// sourceInvitee is an invitee on the controller, by account if it has one.
type sourceInvitee struct {
	persist.Attendee
	address string
}

// prepareInvitees converts the invitees of an event, and adds them to its record.
func (im *importer) prepareInvitees(ctx context.Context, x *exported, record *sourceRecord) (*inviteeImport, error) {
	in := &inviteeImport{record: record, addresses: map[persist.AccountID]string{}}
	for _, i := range x.Invitees {
		a, erased, err := im.findUser(ctx, i.Profile)
		if err != nil {
			return nil, err
		}
		if erased {
			in.omitted++
			continue
		}
		who := persist.Attendee{Account: a.ID, Role: i.Profile.Role.stored(), Invitation: persist.NewInvitation()}
		if a.ID.IsZero() || a.User == persist.PlaceholderUser(a.Mail) {
			who.Account, who.Mail = persist.AccountID{}, i.Profile.Mail
		}
		for answer, status := range statuses {
			if status == i.Status {
				who.Answer = answer
			}
		}
		in.source = append(in.source, sourceInvitee{who, i.Profile.Mail})
		record.is[in.key(who.Account, i.Profile.Mail)] = record.digest(who.Role) + " " + record.digest(who.Answer)
	}
	return in, nil
}

func (in *inviteeImport) attendees() (all []persist.Attendee) {
	for _, i := range in.source {
		all = append(all, i.Attendee)
	}
	return all
}

// key returns the name of an invitee's entry in the record.
func (in *inviteeImport) key(account persist.AccountID, address string) string {
	if account.IsZero() {
		return in.record.digest("invitee", strings.ToLower(address))
	}
	return in.record.digest("invitee", account)
}

// findEntry returns the digests of an invitee's role and answer at the last import. The invitee may have had no account then.
func (in *inviteeImport) findEntry(account persist.AccountID, address string) (role, answer string, found bool) {
	entry, found := in.record.was[in.key(account, address)]
	if !found {
		entry = in.record.was[in.key(persist.AccountID{}, address)]
	}
	return strings.Cut(entry, " ")
}

// findAddresses fills in.addresses, because merge cannot read the store.
func (im *importer) findAddresses(ctx context.Context, in *inviteeImport, stored []persist.Attendee) error {
	for _, a := range stored {
		if a.Account.IsZero() || slices.ContainsFunc(in.source, func(i sourceInvitee) bool { return i.Account == a.Account }) {
			continue
		}
		account, err := im.store.Accounts().Get(ctx, a.Account)
		if bridge.IgnoreCode(err, bridge.NotFound) != nil {
			return err
		}
		in.addresses[a.Account] = account.Mail
	}
	return nil
}

// merge applies the controller's additions, changes and removals to the attendees of a stored event.
func (in *inviteeImport) merge(merge *itemMerge, m *persist.Meeting) {
	var all []persist.Attendee
	unmatched := slices.Clone(in.source)
	for _, a := range m.Attendees {
		at := slices.IndexFunc(unmatched, func(i sourceInvitee) bool { return schedule.Person{Account: i.Account, Mail: i.address}.Is(a) })
		if at >= 0 {
			all = append(all, in.mergeAttendee(merge, *m, a, unmatched[at]))
			unmatched = slices.Delete(unmatched, at, at+1)
			continue
		}
		_, _, imported := in.findEntry(a.Account, cmp.Or(a.Mail, in.addresses[a.Account]))
		all = append(all, a)
		in.mergeMember(merge, imported, true, func() { all = all[:len(all)-1] })
	}
	for _, i := range unmatched {
		_, _, imported := in.findEntry(i.Account, i.address)
		in.mergeMember(merge, imported, false, func() { all = append(all, i.Attendee) })
	}
	m.Attendees = all
}

// mergeMember is mergeField for an invitee that only one server has.
func (in *inviteeImport) mergeMember(merge *itemMerge, imported, stored bool, take func()) {
	if in.record.adopted {
		merge.mergeAdopted("invitees", true, in.laterMembers.keepsLocal(!stored), take)
		return
	}
	merge.mergeField("invitees", strconv.FormatBool(imported), strconv.FormatBool(stored), strconv.FormatBool(!stored), take)
}

// mergeAttendee preserves the invitation, so that the attendee's sessions and personal PINs stay valid.
func (in *inviteeImport) mergeAttendee(merge *itemMerge, m persist.Meeting, a persist.Attendee, source sourceInvitee) persist.Attendee {
	r := in.record
	role, answer, imported := in.findEntry(source.Account, source.address)
	if !imported {
		role, answer = r.digest(source.Role), r.digest(source.Answer)
	}
	takeRole, takeAnswer := func() { a.Role = source.Role }, func() { a.Answer = source.Answer }
	if r.adopted {
		merge.mergeAdopted("invitees", a.Role != source.Role, in.laterRoles.keepsLocal(a.Role < source.Role), takeRole)
		// A response is never withdrawn, and changes no timestamp.
		keepsAnswer := source.Answer == persist.Unanswered || a.Answer != persist.Unanswered && r.keepsLocal
		merge.mergeAdopted("invitees", a.Answer != source.Answer, keepsAnswer, takeAnswer)
	} else {
		merge.mergeField("invitees", role, r.digest(a.Role), r.digest(source.Role), takeRole)
		merge.mergeField("invitees", answer, r.digest(a.Answer), r.digest(source.Answer), takeAnswer)
	}
	if a.Account.IsZero() && !source.Account.IsZero() {
		a.Invitation = a.InvitationTo(m)
		a.Account, a.Contact, merge.changed = source.Account, persist.Contact{}, true
	}
	return a
}
