package ctl

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"dragoman/bridge/history"
	"dragoman/dialects/admin"
)

// SearchHistory returns a page of the call history.
func (c *Client) SearchHistory(ctx context.Context, s admin.HistorySearch) (out admin.HistoryPage, err error) {
	query := url.Values{"room": {s.Room}, "name": {s.Name}, "after": {s.After}, "limit": {strconv.Itoa(cmp.Or(s.Limit, admin.DefaultHistoryLimit))}}
	for key, text := range map[string]string{"title": s.Title, "dialect": s.Dialect, "client": s.Client, "version": s.Version} {
		if text != "" {
			query.Set(key, text)
		}
	}
	for key, t := range map[string]time.Time{"from": s.From, "to": s.To} {
		if !t.IsZero() {
			query.Set(key, t.UTC().Format(time.RFC3339Nano))
		}
	}
	err = c.Do(ctx, http.MethodGet, "/api/v1/history?"+query.Encode(), nil, &out)
	return out, err
}

// HistoryMeeting returns the meeting to which a record of the call history belongs.
func (c *Client) HistoryMeeting(ctx context.Context, record string) (out history.Meeting, err error) {
	err = c.Do(ctx, http.MethodGet, "/api/v1/history/"+url.PathEscape(record), nil, &out)
	return out, err
}
