package k3k

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// attrImported marks an imported room, event or exception. Its value is the ID of the OpenTalk tenant, or "lists".
// An import from a database deletes only items of the same tenant.
const attrImported = Name + "/imported"

// markImported returns a copy of attrs with attrImported.
func (im *importer) markImported(attrs map[string]string) map[string]string {
	marked := map[string]string{}
	maps.Copy(marked, attrs)
	marked[attrImported] = cmp.Or(im.tenant, attrs[attrImported], "lists")
	return marked
}

// mergeMark is markImported for a stored item.
func (im *importer) mergeMark(merge *itemMerge, attrs *map[string]string) {
	marked := im.markImported(*attrs)
	merge.changed = merge.changed || !maps.Equal(marked, *attrs)
	*attrs = marked
}

// deleteRemoved deletes the imported rooms, events and exceptions that a database no longer has. Lists may be
// incomplete, so they delete nothing.
func (im *importer) deleteRemoved(ctx context.Context, site Site) error {
	if im.tenant == "" {
		return nil
	}
	listed := map[string]bool{}
	for _, item := range site.Items {
		var x struct{ ID string }
		if err := json.Unmarshal(item, &x); err != nil {
			return err
		}
		listed[x.ID] = true
	}
	for _, a := range im.accounts {
		rooms, err := im.listImportedRooms(ctx, a.ID, persist.AccountOf(persist.PlaceholderUser(a.Mail)))
		if err != nil {
			return err
		}
		for _, room := range rooms {
			if listed[string(room)] {
				err = im.deleteRemovedEvent(ctx, room, listed)
			} else {
				err = im.deleteRemovedRoom(ctx, room)
			}
			if err != nil && bridge.CodeOf(err) != bridge.NotFound {
				return err
			}
		}
	}
	return nil
}

func (im *importer) listImportedRooms(ctx context.Context, owners ...persist.AccountID) (ids []bridge.RoomID, err error) {
	for _, owner := range owners {
		rooms, err := persist.ListAll(ctx, im.store.Rooms().List, owner)
		if err != nil {
			return nil, err
		}
		for _, r := range rooms {
			if r.Spec.Attrs[attrImported] == im.tenant {
				ids = append(ids, r.Spec.ID)
			}
		}
	}
	return ids, nil
}

// deleteRemovedEvent deletes a room's event, or those of its exceptions that are not listed.
func (im *importer) deleteRemovedEvent(ctx context.Context, room bridge.RoomID, listed map[string]bool) error {
	meetings := im.store.Meetings()
	e, err := meetings.OfRoom(ctx, room, persist.AccountID{})
	switch {
	case err != nil || e.Attrs[attrImported] != im.tenant:
		return err
	case !listed[e.ID.String()]:
		return im.deleteItem(ctx, describeEvent(e.Meeting), func(ctx context.Context) error { return im.deleteOnlyEvent(ctx, e.Meeting) })
	case len(e.Recurrence) == 0:
		return nil
	}
	exceptions, err := meetings.Exceptions(ctx, e.ID)
	for _, x := range exceptions {
		id := e.ID.String() + "_" + series.InstanceID(x.Occurrence)
		if err == nil && x.Attrs[attrImported] == im.tenant && !listed[id] {
			err = im.deleteItem(ctx, "exception "+id, func(ctx context.Context) error {
				return errors.Join(im.deleteRecord(ctx, "exception", x.ID), meetings.Delete(ctx, x.ID))
			})
		}
	}
	return err
}

// deleteImportedRoom also deletes the records of the room's items, so that they return if the controller has them again.
func (im *importer) deleteImportedRoom(ctx context.Context, room bridge.RoomID) error {
	e, err := im.store.Meetings().OfRoom(ctx, room, persist.AccountID{})
	if err == nil {
		err = im.deleteEventRecords(ctx, e.ID)
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	invites, err := persist.ListAll(ctx, im.store.Invites().List, room)
	for _, i := range invites {
		if err == nil && i.Active {
			err = im.deleteRecord(ctx, "invite", i.Code.String())
		}
	}
	for _, kind := range []string{"room", "dial-in", recordTargets} {
		err = errors.Join(err, im.deleteRecord(ctx, kind, room))
	}
	return errors.Join(err, im.store.Rooms().Delete(ctx, room))
}

func (im *importer) deleteEventRecords(ctx context.Context, event persist.MeetingID) error {
	exceptions, err := im.store.Meetings().Exceptions(ctx, event)
	for _, x := range exceptions {
		err = errors.Join(err, im.deleteRecord(ctx, "exception", x.ID))
	}
	return errors.Join(err, im.deleteRecord(ctx, "event", event))
}

// deleteOnlyEvent deletes an event whose room the controller still has. The store deletes a room with its last event, so the
// room, its invites, its streaming targets and its number are stored again.
func (im *importer) deleteOnlyEvent(ctx context.Context, m persist.Meeting) error {
	room := m.Room
	room.Spec.Title = ""
	invites, err := persist.ListAll(ctx, im.store.Invites().List, room.Spec.ID)
	number, noNumber := im.store.DialIns().OfRoom(ctx, room.Spec.ID)
	targets, noTargets := im.store.StreamingTargets().OfRoom(ctx, room.Spec.ID)
	err = errors.Join(err, noTargets, bridge.IgnoreCode(noNumber, bridge.NotFound), im.deleteEventRecords(ctx, m.ID), im.store.Meetings().Delete(ctx, m.ID))
	if err != nil {
		return err
	}
	if err := im.store.Rooms().Create(ctx, room); err != nil {
		return bridge.IgnoreCode(err, bridge.Exists) // another event has the room
	}
	err = im.storeTargets(ctx, room.Spec.ID, targets)
	for _, i := range invites {
		if err == nil && !i.Code.Derived() && i.Invitee == "" { // personal links end with the event
			err = im.store.Invites().Create(ctx, i)
		}
	}
	if err == nil && noNumber == nil {
		_, _, err = im.store.DialIns().Put(ctx, room.Spec.ID, func(n *persist.DialIn, _ bool) error {
			*n = number
			return nil
		})
	}
	return err
}

// deleteRemovedDialIn is called for a room that has no number on the site. A number that Dragoman has issued stays,
// unless it replaces an imported one.
func (im *importer) deleteRemovedDialIn(ctx context.Context, r *roomImport) error {
	if im.tenant == "" {
		return nil
	}
	room := r.source.Spec.ID
	what := "dial-in number of room " + string(room)
	_, err := im.store.DialIns().OfRoom(ctx, room)
	hasRecord := r.dialIn.exists() || r.dialIn.adopted // see roomImport.records
	switch {
	case err != nil:
	case hasRecord || im.Overwrite:
		if err = im.write(func() error { return im.env.Schedule().PINs.Delete(ctx, room) }); err == nil {
			im.result.Deleted = append(im.result.Deleted, what)
		}
	case r.record.adopted:
		im.leaveAlone(what, "issued on Dragoman; the controller has none")
	}
	if err = bridge.IgnoreCode(err, bridge.NotFound); err != nil || !hasRecord {
		return err
	}
	return im.write(func() error { return im.deleteRecord(ctx, "dial-in", room) })
}

// deleteRemovedRoom deletes a room with its event.
func (im *importer) deleteRemovedRoom(ctx context.Context, room bridge.RoomID) error {
	what := "room " + string(room)
	e, err := im.store.Meetings().OfRoom(ctx, room, persist.AccountID{})
	if err == nil {
		what = describeEvent(e.Meeting) + " with its " + what
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	return im.deleteItem(ctx, what, func(ctx context.Context) error { return im.deleteImportedRoom(ctx, room) })
}

// describeEvent includes the title, because neither server can look up a deleted event.
func describeEvent(m persist.Meeting) string { return fmt.Sprintf("event %s %.80q", m.ID, m.Title) }

// deleteItem runs remove in one transaction.
func (im *importer) deleteItem(ctx context.Context, what string, remove func(context.Context) error) error {
	err := im.commit(ctx, remove)
	if err == nil {
		im.result.Deleted = append(im.result.Deleted, what)
	}
	return err
}
