package k3k

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// An imported item may be stored without a sourceRecord. The functions in this file decide from timestamps which server's
// version of such an item stays. The controller dates only the edits of an event.

// noRecord ends the lines about these decisions.
const noRecord = " (no record shows which server made the change)"

// laterEdit names the server that has edited an item last.
type laterEdit uint8

const (
	laterUnknown laterEdit = iota
	laterOnController
	laterOnDragoman
)

func compareEdits(local, source time.Time) laterEdit {
	switch source = source.Truncate(time.Microsecond); { // the store's precision
	case local.After(source):
		return laterOnDragoman
	case source.After(local):
		return laterOnController
	}
	return laterUnknown
}

// keepsLocal reports whether Dragoman's version stays. If the order is unknown, the version that grants less wins.
func (l laterEdit) keepsLocal(localGrantsLess bool) bool {
	return l == laterOnDragoman || l == laterUnknown && localGrantsLess
}

// adoptEvent prepares the merge of a stored event that has no record.
func (im *importer) adoptEvent(ctx context.Context, e *eventImport, stored persist.Meeting) error {
	e.record.adopt()
	if !e.record.adopted {
		return nil
	}
	later := compareEdits(stored.Updated, cmp.Or(e.source.Updated, stored.Created))
	e.record.keepsLocal = later == laterOnDragoman
	e.invitees.laterRoles, e.invitees.laterMembers = later, later
	// An added or removed invitee changes only Sequence. So does each exception.
	exceptions, err := im.store.Meetings().Exceptions(ctx, stored.ID)
	if later == laterUnknown && stored.Sequence <= e.source.Sequence+len(exceptions) {
		e.invitees.laterMembers = laterOnController
	}
	e.room.findLaterEdits(e.source.Updated, later)
	return err
}

// adoptRoom prepares the merge of a stored room that has no record.
func (im *importer) adoptRoom(ctx context.Context, r *roomImport, x *exported) (err error) {
	r.record.adopt()
	if !r.record.adopted {
		return nil
	}
	r.number, err = im.store.DialIns().OfRoom(ctx, r.source.Spec.ID)
	if n := dialInOf(r.source.Spec.ID, x); (n.ID != "" || mayBeImported(r.number)) && r.stored.Spec.Attrs[attrImported] != "" {
		r.dialIn.adopt()
		r.dialIn.is = digestFields(r.dialIn, importedDialInFields, n)
	}
	r.findLaterEdits(time.Time{}, laterUnknown)
	return bridge.IgnoreCode(err, bridge.NotFound)
}

// findLaterEdits sets keepsLocal in the records of a room and its number. edited is the time of the event's last edit on
// the controller, and may be zero.
func (r *roomImport) findLaterEdits(edited time.Time, ofEvent laterEdit) {
	// An import writes the number after the room. Another PIN than the controller's may be the operator's.
	importedAt := r.stored.Created
	if digestFields(r.dialIn, importedDialInFields, r.number)[fieldPIN] == r.dialIn.is[fieldPIN] {
		importedAt = r.number.Issued
	}
	switch imported := mayBeImported(r.number) && !r.number.Issued.IsZero(); {
	case imported && !r.stored.Updated.After(importedAt):
		r.record.keepsLocal = false
	case edited.IsZero():
		r.record.keepsLocal = r.source.Spec.Secrets[bridge.Speaker] == "" && r.stored.Spec.Secrets[bridge.Speaker] != ""
	case imported:
		r.record.keepsLocal = r.stored.Updated.After(edited)
	default: // Updated may be the time of the import
		r.record.keepsLocal = ofEvent != laterOnController
	}
	if r.number.ID == "" {
		r.dialIn.keepsLocal = ofEvent != laterOnController
	} else {
		r.dialIn.keepsLocal = !mayBeImported(r.number) && (r.number.Issued.After(edited) || ofEvent == laterOnDragoman)
	}
}

// mayBeImported reports whether no user has issued a number. One that the operator has issued looks like an imported one.
func mayBeImported(n persist.DialIn) bool { return n.ID != "" && n.Realm == "" && n.Issuer.IsZero() }

// adoptException prepares the merge of an imported exception that has no record. An import sets Created and Updated
// together, and an edit sets only Updated.
func (im *importer) adoptException(record *sourceRecord, stored persist.Meeting) {
	record.adopt()
	record.keepsLocal = stored.Updated.Sub(stored.Created) > time.Second && stored.Updated.After(im.edited[stored.Series])
}

// adoptInvite prepares the merge of a stored invite that has no record. An import leaves Updated at Created.
func adoptInvite(record *sourceRecord, stored, source persist.Invite) {
	record.adopt()
	expiresEarlier := !stored.Expires.IsZero() && (source.Expires.IsZero() || stored.Expires.Before(source.Expires))
	record.keepsLocal = stored.Updated.After(stored.Created) && expiresEarlier
}
