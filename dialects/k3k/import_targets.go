package k3k

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// recordTargets is the kind of a room's record that has a digest for each imported streaming target, by its ID.
const recordTargets = "streaming targets"

// readTargets returns a tenant's streaming targets by room. Early schemas lack the table.
func readTargets(ctx context.Context, tx *sql.Tx, tenant string) (map[bridge.RoomID][]targetFields, error) {
	var exists bool
	if err := tx.QueryRowContext(ctx, `SELECT to_regclass('room_streaming_targets') IS NOT NULL`).Scan(&exists); err != nil || !exists {
		return nil, err
	}
	rows, err := selectJSON[struct {
		targetFields
		Room bridge.RoomID `json:"room_id"`
	}](ctx, tx, `SELECT * FROM room_streaming_targets WHERE room_id IN (SELECT id FROM rooms WHERE tenant_id = $1) ORDER BY id`, tenant)
	byRoom := map[bridge.RoomID][]targetFields{}
	for _, r := range rows {
		byRoom[r.Room] = append(byRoom[r.Room], r.targetFields)
	}
	return byRoom, err
}

// importTargets merges the streaming targets of an imported room. It imports them whether or not the operator allows
// their hosts, which each start of a stream checks. It returns an error only if the store has failed.
func (im *importer) importTargets(ctx context.Context, room bridge.RoomID, x *exported) error {
	source := im.targets[room]
	if x.Targets != nil {
		source = *x.Targets
	}
	record, err := im.loadRecord(ctx, recordTargets, room)
	if err != nil || len(source) == 0 && len(record.was) == 0 {
		return err
	}
	stored, err := im.store.StreamingTargets().OfRoom(ctx, room)
	if err != nil {
		return err
	}
	m := &targetMerge{importer: im, record: record, room: room, all: slices.Clone(stored)}
	maps.Copy(record.is, record.was)
	if im.tenant != "" { // lists may be incomplete
		m.deleteRemoved(source)
	}
	for _, f := range source {
		what := m.describe(f.ID)
		outcome, err := m.merge(ctx, what, f)
		if err := im.count(&im.result.Targets, what, outcome, err); err != nil {
			return err
		}
	}
	if slices.Equal(m.all, stored) && maps.Equal(record.was, record.is) {
		return nil
	}
	return im.count(nil, "streaming targets of room "+string(room), itemIgnored, im.commit(ctx, func(ctx context.Context) error {
		return im.storeTargets(ctx, room, m.all)
	}, record))
}

// targetMerge holds the state of the import of one room's targets.
type targetMerge struct {
	*importer
	record *sourceRecord
	room   bridge.RoomID
	all    []persist.StreamingTarget // the result
}

func (m *targetMerge) describe(id bridge.UUID) string {
	return fmt.Sprintf("streaming target %s of room %s", id, m.room)
}

func (m *targetMerge) digest(t persist.StreamingTarget) string {
	return m.record.digest(t.Name, t.PublicURL, string(t.Endpoint), string(t.Key))
}

// deleteRemoved deletes the imported targets that the controller no longer has.
func (m *targetMerge) deleteRemoved(source []targetFields) {
	isListed := func(id string) bool {
		return slices.ContainsFunc(source, func(f targetFields) bool { return f.ID.String() == id })
	}
	m.all = slices.DeleteFunc(m.all, func(t persist.StreamingTarget) bool {
		removed := m.record.was[t.ID.String()] != "" && !isListed(t.ID.String())
		if removed {
			m.result.Deleted = append(m.result.Deleted, m.describe(t.ID))
		}
		return removed
	})
	maps.DeleteFunc(m.record.is, func(id, _ string) bool { return !isListed(id) })
}

// merge applies one of the controller's targets.
func (m *targetMerge) merge(ctx context.Context, what string, f targetFields) (importOutcome, error) {
	t, err := f.apply(persist.StreamingTarget{ID: f.ID})
	if invalid, ok := errors.AsType[*invalidField](err); ok {
		return itemIgnored, errors.New(invalid.message)
	}
	id, i := t.ID.String(), slices.IndexFunc(m.all, func(s persist.StreamingTarget) bool { return s.ID == t.ID })
	outcome, digest := itemCreated, m.digest(t)
	switch {
	case t.ID.IsZero():
		return itemIgnored, errors.New("it has no ID")
	case i >= 0:
		merge := m.newMerge()
		merge.mergeField("settings", m.record.was[id], m.digest(m.all[i]), digest, func() { m.all[i] = t })
		if outcome, t = m.report(what, merge), m.all[i]; outcome == itemPresent {
			outcome = itemIgnored // it is not among Imported.Total
		}
	case m.record.was[id] != "" && !m.Overwrite:
		return m.leaveAlone(what, deletedLocally), nil
	case len(m.all) >= persist.MaxStreamingTargets:
		return itemIgnored, errors.New(errTooManyTargets.message)
	default:
		m.all = append(m.all, t)
	}
	m.record.is[id] = digest
	m.noteDestination(ctx, t)
	return outcome, nil
}

// noteDestination adds a target to Imported.RefusedHosts if the operator does not allow its host.
func (im *importer) noteDestination(ctx context.Context, t persist.StreamingTarget) {
	origin := endpointOrigin(t)
	if im.CheckDestination == nil || im.checkedHosts[origin] {
		return
	}
	im.checkedHosts[origin] = true
	if err := im.CheckDestination(ctx, outputOf(t).URL); err != nil {
		im.result.RefusedHosts = append(im.result.RefusedHosts, origin+": "+bridge.MessageOf(err))
	}
}
