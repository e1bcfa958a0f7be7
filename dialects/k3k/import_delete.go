package k3k

import (
	"cmp"
	"context"
	"encoding/json"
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
				err = im.deleteItem(func() error { return im.store.Rooms().Delete(ctx, room) })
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
		if err := im.collectRevoked(ctx, room); err != nil {
			return err
		}
		return im.deleteItem(func() error { return meetings.Delete(ctx, e.ID) })
	case len(e.Recurrence) == 0:
		return nil
	}
	exceptions, err := meetings.Exceptions(ctx, e.ID)
	for _, x := range exceptions {
		if err == nil && x.Attrs[attrImported] == im.tenant && !listed[e.ID.String()+"_"+series.InstanceID(x.Occurrence)] {
			err = im.deleteItem(func() error { return meetings.Delete(ctx, x.ID) })
		}
	}
	return err
}

// collectRevoked adds a room's revoked invites to im.revoked. They are deleted with its event, and then imported again.
func (im *importer) collectRevoked(ctx context.Context, room bridge.RoomID) error {
	all, err := persist.ListAll(ctx, im.store.Invites().List, room)
	for _, i := range all {
		im.revoked[i.Code] = !i.Active
	}
	return err
}

// deleteRemovedDialIn is called for a room that has no number on the site.
func (im *importer) deleteRemovedDialIn(ctx context.Context, room bridge.RoomID) error {
	if im.tenant == "" {
		return nil
	}
	_, err := im.store.DialIns().OfRoom(ctx, room)
	if err == nil {
		err = im.deleteItem(func() error { return im.env.Schedule().PINs.Delete(ctx, room) })
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}

func (im *importer) deleteItem(remove func() error) error {
	err := im.write(remove)
	if err == nil {
		im.result.Deleted++
	}
	return err
}
