package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
)

// DefaultHistoryLimit is the page size of a search without a limit.
const DefaultHistoryLimit = 50

// HistorySearch holds the parameters of GET /api/v1/history; see history.Query.
type HistorySearch struct {
	Room, Name               string
	Title                    string
	Dialect, Client, Version string
	From, To                 time.Time
	Limit                    int
	After                    string // HistoryPage.Next
}

// HistoryPage is the response to GET /api/v1/history.
type HistoryPage struct {
	Records   []history.Record `json:"records"`        // newest first, without their series
	Next      string           `json:"next,omitempty"` // empty on the last page
	Retention int64            `json:"retention_seconds"`
}

// openHistory returns the call history if the request may read it. The history names unlisted rooms, which a
// read-only key cannot discover otherwise.
func (d *Dialect) openHistory(r *http.Request) (s history.Store, retention time.Duration, err error) {
	if _, err := d.authorize(r, true); err != nil {
		return nil, 0, bridge.Errorf(bridge.Forbidden, "a read-only key cannot read the call history, which is personal data: use a key without read_only")
	}
	if d.cfg.History != nil {
		s, retention = d.cfg.History()
	}
	if retention == 0 {
		return nil, 0, bridge.Errorf(bridge.NotSupported, "the call history is off: set history.retention, for example to 14d, and reload the node")
	}
	return s, retention, nil
}

func (d *Dialect) searchHistory(w http.ResponseWriter, r *http.Request) error {
	s, retention, err := d.openHistory(r)
	if err != nil {
		return err
	}
	q, err := parseHistoryQuery(r.URL.RawQuery)
	if err != nil {
		return err
	}
	limit := cmp.Or(q.Limit, DefaultHistoryLimit)
	q.Limit = limit + 1
	found, err := searchRoomOrTitle(r.Context(), s, q)
	if err != nil {
		return err
	}
	page := HistoryPage{Records: []history.Record{}, Retention: int64(retention.Seconds())}
	if len(found) > limit {
		found = found[:limit]
		page.Next = fmt.Sprintf("%d_%s", found[limit-1].Joined.UnixMicro(), found[limit-1].ID)
	}
	var rooms []bridge.RoomID
	for _, record := range found {
		rooms = append(rooms, record.Room)
	}
	titles, err := s.Titles(r.Context(), rooms)
	if err != nil {
		return err
	}
	for _, record := range found {
		record.RoomTitle = titles[record.Room]
		record.Settle(time.Now())
		page.Records = append(page.Records, record)
	}
	writeJSON(w, http.StatusOK, page)
	return nil
}

// searchRoomOrTitle takes the query's room as a title if the history has no room of that name.
func searchRoomOrTitle(ctx context.Context, s history.Store, q history.Query) ([]history.Record, error) {
	found, err := s.Search(ctx, q)
	if err != nil || len(found) > 0 || q.Room == "" || q.Title != "" {
		return found, err
	}
	if named, err := s.Search(ctx, history.Query{Room: q.Room, Limit: 1}); err != nil || len(named) > 0 {
		return nil, err
	}
	q.Room, q.Title = "", string(q.Room)
	return s.Search(ctx, q)
}

func parseHistoryQuery(raw string) (q history.Query, err error) {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return q, bridge.Errorf(bridge.BadRequest, "invalid query: percent-encode its values")
	}
	for key := range values {
		if value := values.Get(key); value != "" {
			if expected, ok := setHistoryParameter(&q, key, value); !ok {
				return q, bridge.Errorf(bridge.BadRequest, "invalid parameter %.40q: expected %s", key, expected)
			}
		}
	}
	if !q.To.IsZero() && q.To.Before(q.From) {
		return q, bridge.Errorf(bridge.BadRequest, `invalid period: "to" is before "from"`)
	}
	return q, nil
}

func setHistoryParameter(q *history.Query, key, value string) (expected string, ok bool) {
	const timeFormat = "a time like 2026-03-01T14:00:00Z; write + as %2B"
	texts := map[string]*string{"name": &q.Name, "title": &q.Title, "dialect": &q.Dialect, "client": &q.Client, "version": &q.Version}
	if text := texts[key]; text != nil {
		*text = strings.TrimSpace(value)
		return fmt.Sprintf("at most %d bytes", bridge.MaxName), len(value) <= bridge.MaxName
	}
	switch key {
	case "room":
		q.Room = bridge.RoomID(value)
		return "", true
	case "from":
		return timeFormat, q.From.UnmarshalText([]byte(value)) == nil
	case "to":
		return timeFormat, q.To.UnmarshalText([]byte(value)) == nil
	case "limit":
		n, err := strconv.Atoi(value)
		q.Limit = n
		return fmt.Sprintf("a number from 1 to %d", history.MaxRecords), err == nil && n > 0 && n <= history.MaxRecords
	case "after":
		joined, id, _ := strings.Cut(value, "_")
		micros, err := strconv.ParseInt(joined, 10, 64)
		q.After.Joined = time.UnixMicro(micros)
		return `the value of "next" in the previous page`, err == nil && q.After.ID.UnmarshalText([]byte(id)) == nil
	}
	return "room, name, title, dialect, client, version, from, to, limit or after", false
}

func (d *Dialect) showHistoryMeeting(w http.ResponseWriter, r *http.Request) error {
	s, _, err := d.openHistory(r)
	if err != nil {
		return err
	}
	var id bridge.UUID
	if id.UnmarshalText([]byte(r.PathValue("id"))) != nil {
		return bridge.Errorf(bridge.NotFound, "there is no such call record: expected an ID from a search of the history")
	}
	meeting, err := history.ReadMeeting(r.Context(), s, id, time.Now())
	if err != nil {
		return err
	}
	// Indentation would double the size of the series.
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(meeting) // fails only if the client has gone
	return nil
}
