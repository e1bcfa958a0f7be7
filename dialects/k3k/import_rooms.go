package k3k

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

var importedRoomFields = []importedField[persist.StoredRoom]{
	{
		"password", func(r persist.StoredRoom) []any { return []any{string(r.Spec.Secrets[bridge.Speaker])} },
		func(to *persist.StoredRoom, r persist.StoredRoom) {
			setPassword(to, string(r.Spec.Secrets[bridge.Speaker]))
		},
	},
	{
		"waiting room", func(r persist.StoredRoom) []any { return []any{r.Spec.WaitingRoom} },
		func(to *persist.StoredRoom, r persist.StoredRoom) { to.Spec.WaitingRoom = r.Spec.WaitingRoom },
	},
}

// recordOwner is the entry of a room's record with its owner on the controller.
const recordOwner = "owner"

// roomImport holds the state of one room's import.
type roomImport struct {
	source, stored persist.StoredRoom
	isStored       bool
	absence        string // why the room is not created; empty if it is stored, or will be
	record         *sourceRecord
	dialIn         *sourceRecord
	number         persist.DialIn // the stored one; read only for an adopted room
}

// records returns the records to store with the room. That of an adopted number must not be stored later than the room's,
// or the import after an interruption would take the number for a new one.
func (r *roomImport) records() []*sourceRecord {
	if !r.dialIn.adopted {
		return []*sourceRecord{r.record}
	}
	number := *r.dialIn
	if !number.keepsLocal { // that import must still apply the controller's version
		number.is = digestFields(&number, importedDialInFields, r.number)
	}
	return []*sourceRecord{&number, r.record}
}

// prepareRoom validates a room, and looks it up. It creates the owner's placeholder for a new room.
func (im *importer) prepareRoom(ctx context.Context, x *exported, id string, f roomFields) (r *roomImport, err error) {
	var uuid bridge.UUID
	if uuid.UnmarshalText([]byte(id)) != nil || uuid.IsZero() {
		return nil, errors.New("the room ID is not a UUID")
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	room := bridge.RoomID(uuid.String())
	r = &roomImport{source: im.newRoom(persist.AccountID{}, "", f.password(), f.waits())}
	r.source.Spec.ID, r.source.Spec.Attrs, r.source.Created = room, im.markImported(nil), x.CreatedAt
	if r.record, err = im.loadRecord(ctx, "room", room); err != nil {
		return nil, err
	}
	if r.dialIn, err = im.loadRecord(ctx, "dial-in", room); err != nil {
		return nil, err
	}
	r.record.is = digestFields(r.record, importedRoomFields, r.source)
	r.record.is[recordOwner] = r.record.digest(x.CreatedBy.ID, strings.ToLower(x.CreatedBy.Mail))
	r.stored, err = im.store.Rooms().Get(ctx, room)
	if bridge.CodeOf(err) == bridge.NotFound {
		err = im.prepareNewRoom(ctx, r, x)
		im.deletedRooms[room] = r.absence != ""
	} else if err == nil {
		err = im.prepareStoredRoom(ctx, r, x)
	}
	return r, err
}

func (im *importer) prepareStoredRoom(ctx context.Context, r *roomImport, x *exported) error {
	r.isStored, r.source.Creator = true, r.stored.Creator
	if err := im.adoptRoom(ctx, r, x); err != nil {
		return err
	}
	if r.record.was[recordOwner] == r.record.is[recordOwner] { // Dragoman may have transferred the room since
		return nil
	}
	if err := im.checkOwner(ctx, r.stored, x.CreatedBy); err != nil {
		return err
	}
	_, _, err := im.findUser(ctx, x.CreatedBy) // records the address
	return err
}

func (im *importer) prepareNewRoom(ctx context.Context, r *roomImport, x *exported) error {
	if im.staysDeleted(r.record) {
		r.absence = deletedLocally
		return nil
	}
	// An imported room may have no record, but the cancellation of a meeting is known for a while.
	_, err := im.env.Schedule().FindCancelled(ctx, string(r.source.Spec.ID))
	if err == nil && !im.Overwrite {
		r.absence = deletedLocally
		return im.saveRecords(ctx, r.record)
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	owner, err := im.ensureOwner(ctx, x.CreatedBy)
	if err != nil || owner.IsZero() {
		r.absence = "its owner was erased on Dragoman"
		return err
	}
	spec := r.source.Spec
	r.source = im.newRoom(owner, "", string(spec.Secrets[bridge.Speaker]), spec.WaitingRoom)
	r.source.Spec.ID, r.source.Spec.Attrs, r.source.Created = spec.ID, spec.Attrs, x.CreatedAt
	if owner == persist.AccountOf(persist.PlaceholderUser(x.CreatedBy.Mail)) {
		r.source.Spec.Realm = r.source.Realm() // credentials for the room must stay valid when its creator changes
		im.result.Pending++
	}
	return nil
}

// mergeRoom applies the controller's changes to a stored room.
func (im *importer) mergeRoom(merge *itemMerge, r *roomImport, stored *persist.StoredRoom) {
	mergeFields(merge, r.record, importedRoomFields, stored, r.source)
	im.mergeMark(merge, &stored.Spec.Attrs)
	if merge.changed {
		stored.Updated = time.Now()
	}
}

// noteEncryption adds an item's room to Imported.Encrypted if the site encrypts it.
func (im *importer) noteEncryption(x *exported) {
	id := cmp.Or(x.Room.ID, x.ID)
	if (x.Encrypted || x.Room.Encrypted) && !slices.Contains(im.result.Encrypted, id) {
		im.result.Encrypted = append(im.result.Encrypted, id)
	}
}

func (im *importer) importRoom(ctx context.Context, x *exported) (outcome importOutcome, _ error) {
	id := bridge.RoomID(RoomUUID(bridge.RoomID(x.ID)))
	if _, done := im.rooms[id]; done || im.deletedRooms[id] { // with its event
		return itemIgnored, nil
	}
	r, err := im.prepareRoom(ctx, x, x.ID, x.roomFields)
	switch {
	case err != nil:
	case r.absence != "":
		return im.leaveAlone("room "+x.ID, r.absence), nil
	case r.isStored:
		outcome, err = im.updateRoom(ctx, r)
	default:
		outcome, err = itemCreated, im.commit(ctx, func(ctx context.Context) error { return im.store.Rooms().Create(ctx, r.source) }, r.record)
	}
	if err != nil {
		return itemIgnored, err
	}
	return outcome, im.finishRoom(ctx, r, x)
}

func (im *importer) updateRoom(ctx context.Context, r *roomImport) (importOutcome, error) {
	merge := im.newMerge()
	im.mergeRoom(merge, r, &r.stored)
	outcome := im.report("room "+string(r.stored.Spec.ID), merge)
	if !merge.changed {
		return outcome, im.saveRecords(ctx, r.records()...)
	}
	return outcome, im.commit(ctx, func(ctx context.Context) error {
		_, err := im.store.Rooms().Change(ctx, r.stored.Spec.ID, func(stored *persist.StoredRoom) error {
			im.mergeRoom(im.newMerge(), r, stored)
			return nil
		})
		return err
	}, r.records()...)
}
