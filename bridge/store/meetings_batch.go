package store

import (
	"context"
	"database/sql"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file changes many meetings with a constant number of round trips.

const (
	// maxStepRows bounds the rows of the meetings in one step. A larger meeting has a step of its own.
	maxStepRows = 500
	// meetingRows estimates the rows of a meeting and its room, without the attendees.
	meetingRows = 10
)

// planMeetingSteps returns steps that lock a few meetings and change them. A deleted meeting is skipped.
func (db *DB) planMeetingSteps(ctx context.Context, tx *sql.Tx, ids []string, change func(context.Context, *sql.Tx, []persist.Meeting) (int64, error)) ([]step, error) {
	var groups [][]string
	rows := maxStepRows
	_, err := collectIn(ctx, tx, func(r row) (id string, err error) {
		var invited int
		err = r.Scan(&id, &invited)
		rows += meetingRows + invited
		if rows > maxStepRows {
			groups, rows = append(groups, nil), meetingRows+invited
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], id)
		return id, err
	}, `SELECT id, invited FROM meetings WHERE id IN (%s)`, slices.Compact(slices.Sorted(slices.Values(ids))))
	return planSteps(groups, func(ctx context.Context, tx *sql.Tx, group []string) (int64, error) {
		locked, err := db.lockMeetings(ctx, tx, group)
		if err != nil {
			return 0, err
		}
		return change(ctx, tx, locked)
	}), err
}

// lockMeetings is meetings.lock for several meetings. It omits those that do not exist.
func (db *DB) lockMeetings(ctx context.Context, tx *sql.Tx, ids []string) ([]persist.Meeting, error) {
	_, err := collectIn(ctx, tx, scanText, `SELECT id FROM rooms WHERE id IN (SELECT room FROM meetings WHERE id IN (%s)) ORDER BY id`+db.forUpdate, ids)
	if err != nil {
		return nil, err
	}
	found, err := collectIn(ctx, tx, func(r row) (persist.Meeting, error) { return db.scanMeeting(r) },
		`SELECT `+meetingColumns+` FROM `+meetingTables+` WHERE meetings.id IN (%s) ORDER BY meetings.created, meetings.id`+db.forUpdate, ids)
	if err != nil {
		return nil, err
	}
	at := make([]*persist.Meeting, len(found))
	for i := range found {
		at[i] = &found[i]
	}
	return found, readAttendees(ctx, tx, persist.MaxAttendees, at...)
}

// deleteMeetings deletes locked meetings, and the rooms that have no other.
func (db *DB) deleteMeetings(ctx context.Context, tx *sql.Tx, locked []persist.Meeting) error {
	var rooms []string
	for _, m := range locked {
		if err := execQueued(ctx, tx, `DELETE FROM meetings WHERE id = $1`, idText(m.ID)); err != nil {
			return err
		}
		rooms = append(rooms, string(m.Room.Spec.ID))
	}
	unused, err := collectIn(ctx, tx, scanText, `SELECT id FROM rooms WHERE id IN (%s) AND NOT EXISTS (SELECT 1 FROM meetings WHERE room = rooms.id)`, rooms)
	if err != nil {
		return err
	}
	return db.deleteRooms(ctx, tx, unused)
}

// deleteRooms is deleteRoom for several locked rooms.
func (db *DB) deleteRooms(ctx context.Context, tx *sql.Tx, ids []string) error {
	for _, id := range ids {
		if err := db.deleteRoomReferences(ctx, tx, bridge.RoomID(id)); err != nil {
			return err
		}
		if err := execQueued(ctx, tx, `DELETE FROM rooms WHERE id = $1`, id); err != nil {
			return err
		}
	}
	return nil
}
