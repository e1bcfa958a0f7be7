package k3k

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/series"
)

// listEvents handles GET events (PROTOCOL.md 4.4).
func (srv *server) listEvents(r *request) (reply, error) {
	q, err := parseEventQuery(r)
	if err != nil {
		return reply{}, err
	}
	page, err := srv.listMeetings(r.ctx(), q)
	if err != nil {
		return reply{}, err
	}
	all := []any{}
	for _, e := range page.Entries {
		doc, err := srv.eventDoc(r, e, q.Attendees)
		if err != nil {
			return reply{}, err
		}
		exceptions, err := srv.exceptionDocs(r, q, e.Meeting, doc)
		if err != nil {
			return reply{}, err
		}
		all = append(append(all, doc), exceptions...)
	}
	a := reply{body: all}
	if page.Next != "" {
		a.header = http.Header{"Link": {link(r, "after", page.Next, "after")}}
	}
	return a, nil
}

// listMeetings returns a page of events. A finite series that is stored without its end, as after an interrupted
// change, gets its end here. The page is read again if that series does not belong on it.
func (srv *server) listMeetings(ctx context.Context, q persist.Query) (persist.Page, error) {
	for {
		page, err := srv.env.Schedule().Meetings().List(ctx, q)
		if err != nil {
			return page, err
		}
		outdated := false
		for _, e := range page.Entries {
			if !e.LastEnds.IsZero() || series.LastEnd(e.Meeting).IsZero() {
				continue
			}
			r, err := srv.env.Schedule().StoreLastEnd(ctx, e.Meeting, 0)
			if err != nil {
				return page, err
			}
			outdated = outdated || !r.LastEnds.IsZero() && !r.LastEnds.After(q.From)
		}
		if !outdated {
			return page, nil
		}
	}
}

// parseEventQuery parses the query parameters of GET events.
func parseEventQuery(r *request) (q persist.Query, err error) {
	get := r.URL.Query().Get
	q = persist.Query{Viewer: r.me.ID, Mail: schedule.PersonOf(r.me).Mail, After: get("after")}
	if q.Attendees, err = queryInt(r, "invitees_max", 0, 0, 1<<20); err != nil {
		return q, err
	}
	if q.Limit, err = queryInt(r, "per_page", 30, 1, 100); err != nil {
		return q, err
	}
	for key, to := range map[string]*time.Time{"time_min": &q.From, "time_max": &q.To} {
		if text := get(key); text != "" {
			if *to, err = time.Parse(time.RFC3339Nano, text); err != nil {
				return q, &invalidField{key, "invalid_value", "expected an RFC 3339 time"}
			}
		}
	}
	for key, set := range map[string]func(bool){
		"favorites":        func(on bool) { q.Favorites = on },
		"adhoc":            func(on bool) { q.Adhoc = &on },
		"time_independent": func(on bool) { q.Timeless = &on },
	} {
		if text := get(key); text != "" {
			on, err := strconv.ParseBool(text)
			if err != nil {
				return q, &invalidField{key, "invalid_value", "expected true or false"}
			}
			set(on)
		}
	}
	for name := range strings.SplitSeq(get("invite_status"), ",") {
		if name == "" {
			continue
		}
		answer, ok := answerOf(name)
		if !ok {
			return q, &invalidField{"invite_status", "invalid_value", "unknown invite status"}
		}
		q.Answers = append(q.Answers, answer)
	}
	return q, nil
}

func answerOf(name string) (persist.Answer, bool) {
	for a, n := range statuses {
		if n == name {
			return a, true
		}
	}
	return 0, false
}

func (srv *server) favor(r *request) (reply, error)    { return srv.setFavorite(r, true) }
func (srv *server) disfavor(r *request) (reply, error) { return srv.setFavorite(r, false) }

func (srv *server) setFavorite(r *request, on bool) (reply, error) {
	e, err := srv.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	changed, err := srv.env.Schedule().Meetings().Favor(r.ctx(), r.me.ID, e.ID, on)
	if err == nil && changed && on {
		return reply{status: http.StatusCreated}, nil
	}
	return noContent(), err
}
