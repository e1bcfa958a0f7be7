package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// ExpireChat deletes the messages that were sent before a time, and returns their number.
func (db *DB) ExpireChat(ctx context.Context, before time.Time) (total int64, err error) {
	const batch = 1000 // per transaction, so that other writers do not wait long
	for n := int64(batch); n == batch; total += n {
		err := db.writeTx(ctx, "message", func(ctx context.Context, tx *sql.Tx) (err error) {
			n, err = execCount(ctx, tx, `DELETE FROM messages WHERE (room, number) IN
				(SELECT room, number FROM messages WHERE at < $1 LIMIT $2)`, toMicros(before), batch)
			return err
		})
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

// meetingChatLife is how long the chat under bridge.MeetingChat outlasts its latest message.
const meetingChatLife = 24 * time.Hour

// ExpireMeetingChats deletes the chat of meetings that have not continued after a restart.
func (db *DB) ExpireMeetingChats(ctx context.Context) error {
	return db.writeTx(ctx, "message", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM chats WHERE room LIKE $1 AND NOT EXISTS (SELECT 1 FROM messages WHERE room = chats.room AND at > $2)`,
			bridge.MeetingChat+"%", toMicros(time.Now().Add(-meetingChatLife)))
		return err
	})
}

// endedBefore reports whether a meeting was over, and last changed, before a time. A series without a known end is
// never over. A meeting without a time is over only if it is ad hoc.
func (b body) endedBefore(t time.Time) bool {
	switch {
	case !b.Updated.Before(t):
		return false
	case b.Timeless:
		return b.Adhoc
	case len(b.Recurrence) > 0:
		return !b.LastEnds.IsZero() && b.LastEnds.Before(t)
	}
	return b.Ends.At.Before(t)
}

type meetingBody struct {
	id persist.MeetingID
	body
}

func scanMeetingBody(r row) (m meetingBody, err error) {
	return m, r.Scan(idScanner{&m.id}, jsonScanner{&m.body})
}

// ExpireMeetings deletes the meetings that ended before a time, as persist.Meetings.Delete does, and returns their
// number.
func (db *DB) ExpireMeetings(ctx context.Context, before time.Time) (total int64, err error) {
	for after := ""; ; {
		var page []meetingBody
		var steps []step
		err := db.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
			page, err = collect(ctx, tx, scanMeetingBody, `SELECT id, body FROM meetings
				WHERE id > $1 AND `+notException+` AND created < $2 ORDER BY id LIMIT 200`, after, toMicros(before))
			if err != nil {
				return err
			}
			var ended []string
			for _, m := range page {
				if m.endedBefore(before) {
					ended = append(ended, idText(m.id))
				}
			}
			steps, err = db.planMeetingSteps(ctx, tx, ended, func(ctx context.Context, tx *sql.Tx, locked []persist.Meeting) (int64, error) {
				return db.expireMeetings(ctx, tx, locked, before)
			})
			return err
		})
		if err != nil || len(page) == 0 {
			return total, err
		}
		n, err := db.runSteps(ctx, noLock, steps)
		total += n
		if err != nil {
			return total, err
		}
		after = idText(page[len(page)-1].id)
	}
}

// expireMeetings deletes locked meetings, except those that were just changed, or have an occurrence that was moved to a
// later time.
func (db *DB) expireMeetings(ctx context.Context, tx *sql.Tx, locked []persist.Meeting, before time.Time) (int64, error) {
	var ids []string
	for _, m := range locked {
		ids = append(ids, idText(m.ID))
	}
	parts, err := collectIn(ctx, tx, scanMeetingBody, `SELECT COALESCE(series, id), body FROM meetings WHERE id IN (%[1]s) OR series IN (%[1]s)`, ids)
	if err != nil {
		return 0, err
	}
	over := slices.DeleteFunc(locked, func(m persist.Meeting) bool {
		return slices.ContainsFunc(parts, func(part meetingBody) bool { return part.id == m.ID && !part.endedBefore(before) })
	})
	return int64(len(over)), db.deleteMeetings(ctx, tx, over)
}
