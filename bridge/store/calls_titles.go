package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/history"
)

// A record does not contain its meeting's title, so that deleting the meeting also deletes the title.

type titledRoom struct {
	room bridge.RoomID
	body struct {
		Title string `json:"title"`
	}
}

func scanTitledRoom(r row) (t titledRoom, err error) { return t, r.Scan(&t.room, jsonScanner{&t.body}) }

// Titles implements history.Store.
func (s calls) Titles(ctx context.Context, rooms []bridge.RoomID) (map[bridge.RoomID]string, error) {
	var keys []string
	for _, room := range rooms {
		if checkText(string(room)) == nil && !slices.Contains(keys, string(room)) {
			keys = append(keys, string(room))
		}
	}
	titles := map[bridge.RoomID]string{}
	err := s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		found, err := collectIn(ctx, tx, scanTitledRoom, `SELECT room, body FROM meetings WHERE room IN (%s) AND `+notException+` ORDER BY created DESC, id DESC`, keys)
		for _, t := range found { // the first meeting of a room wins, as in OfRoom
			titles[t.room] = t.body.Title
		}
		return err
	})
	return titles, err
}

// findTitledRooms returns the hashes of the rooms that have records, and a meeting whose title contains a text. Newer
// meetings take precedence.
func findTitledRooms(ctx context.Context, tx *sql.Tx, text string) (rooms []any, err error) {
	// The databases agree on the lower case of ASCII only, and JSON escapes some other characters.
	longest := ""
	for word := range strings.FieldsFuncSeq(strings.ToLower(text), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }) {
		if len(word) > len(longest) {
			longest = word
		}
	}
	var hashes []any
	text = foldName(text)
	_, err = collect(ctx, tx, func(r row) (struct{}, error) {
		t, err := scanTitledRoom(r)
		if strings.Contains(foldName(t.body.Title), text) {
			hashes = append(hashes, hashTerm(string(t.room)))
		}
		return struct{}{}, err
	}, `SELECT room, body FROM meetings WHERE series IS NULL AND LOWER(body) LIKE $1 ORDER BY created DESC`, `{"title":%`+longest+`%`)
	if err != nil {
		return nil, err
	}
	for part := range slices.Chunk(hashes, maxPage) {
		found, err := collect(ctx, tx, func(r row) (any, error) {
			var hash int64
			err := r.Scan(&hash)
			return hash, err
		}, `SELECT DISTINCT room FROM call_records WHERE room IN (`+placeholders(1, len(part))+`)`, part...)
		if rooms = append(rooms, found...); err != nil || len(rooms) >= history.MaxTitledRooms {
			return rooms, err
		}
	}
	return rooms, nil
}
