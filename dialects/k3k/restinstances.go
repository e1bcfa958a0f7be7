package k3k

import (
	"errors"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// instanceStatus says whether an instance of a series takes place (PROTOCOL.md 4.4).
type instanceStatus string

// Statuses of instances.
const (
	instanceOK        instanceStatus = "ok"
	instanceCancelled instanceStatus = "cancelled"
)

// UnmarshalText accepts the two statuses, and the web frontend's spelling "canceled".
func (s *instanceStatus) UnmarshalText(text []byte) error {
	switch *s = instanceStatus(text); *s {
	case "canceled":
		*s = instanceCancelled
	case instanceOK, instanceCancelled:
	default:
		return errors.New("unknown status: expected ok or cancelled")
	}
	return nil
}

func statusOf(instance persist.Meeting) instanceStatus {
	if instance.Cancelled {
		return instanceCancelled
	}
	return instanceOK
}

// instanceDoc is the REST resource of an instance. Its ID hides that of the event.
type instanceDoc struct {
	ID string `json:"id"`
	eventDoc
	Event    persist.MeetingID `json:"recurring_event_id"`
	Instance string            `json:"instance_id"`
	Status   instanceStatus    `json:"status"`
}

// instanceDocOf returns the resource of an instance, given that of its series. Only the creator can change an event,
// so both have the same updated_by.
func instanceDocOf(doc eventDoc, m persist.Meeting) instanceDoc {
	doc.Type, doc.Recurrence, doc.Title, doc.Description, doc.UpdatedAt = "instance", nil, m.Title, m.About, stamp(m.Updated)
	doc.AllDay, doc.StartsAt, doc.EndsAt = &m.AllDay, momentOf(m.Starts), momentOf(m.Ends)
	id := series.InstanceID(m.Occurrence)
	return instanceDoc{m.Series.String() + "_" + id, doc, m.Series, id, statusOf(m)}
}

// exceptionDoc is an exception in the list of events. It always has times, because W reads them from every item.
type exceptionDoc struct {
	ID          string            `json:"id"`
	Event       persist.MeetingID `json:"recurring_event_id"`
	Instance    string            `json:"instance_id"`
	CreatedBy   publicProfile     `json:"created_by"`
	CreatedAt   stamp             `json:"created_at"`
	UpdatedBy   publicProfile     `json:"updated_by"`
	UpdatedAt   stamp             `json:"updated_at"`
	Title       *string           `json:"title,omitempty"`
	Description *string           `json:"description,omitempty"`
	AllDay      bool              `json:"is_all_day"`
	StartsAt    *zonedTime        `json:"starts_at"`
	EndsAt      *zonedTime        `json:"ends_at"`
	Original    *zonedTime        `json:"original_starts_at"`
	Type        string            `json:"type"`
	Status      instanceStatus    `json:"status"`
	CanEdit     bool              `json:"can_edit"`
}

// exceptionDocs returns the exceptions of a listed event whose original or changed times are in the query's period.
func (srv *server) exceptionDocs(r *request, q persist.Query, m persist.Meeting, event eventDoc) (docs []any, err error) {
	if len(m.Recurrence) == 0 || q.Favorites { // W would show a renamed instance as another favorite
		return nil, nil
	}
	m.Recurrence = nil // only the duration is needed, so the patterns are not expanded
	s, err := series.Load(r.ctx(), srv.env.Schedule().Meetings(), m)
	if err != nil {
		return nil, err
	}
	for _, x := range s.Exceptions {
		original, changed := s.InstanceWith(x.Occurrence, persist.Meeting{}), s.InstanceWith(x.Occurrence, x)
		if !overlaps(original, q.From, q.To) && !overlaps(changed, q.From, q.To) {
			continue
		}
		i := instanceDocOf(event, changed)
		doc := exceptionDoc{
			ID: i.ID, Event: i.Event, Instance: i.Instance, CreatedBy: i.CreatedBy, CreatedAt: stamp(x.Created),
			UpdatedBy: i.UpdatedBy, UpdatedAt: stamp(x.Updated), AllDay: changed.AllDay, StartsAt: i.StartsAt, EndsAt: i.EndsAt,
			Original: momentOf(original.Starts), Type: "exception", Status: i.Status, CanEdit: i.CanEdit,
		}
		if x.Attrs[series.AttrOwnTitle] != "" {
			doc.Title = &x.Title
		}
		if x.Attrs[series.AttrOwnDescription] != "" {
			doc.Description = &x.About
		}
		docs = append(docs, doc)
	}
	return docs, nil
}

// loadSeries returns the recurring event in the request's path, and its resource.
func (srv *server) loadSeries(r *request, mine bool) (s series.Recurring, doc eventDoc, err error) {
	most, err := queryInt(r, "invitees_max", 0, 0, 1<<20)
	if err != nil {
		return s, doc, err
	}
	e, err := srv.loadEvent(r, mine)
	if err != nil {
		return s, doc, err
	}
	if s, err = srv.env.Schedule().LoadSeries(r.ctx(), e.Meeting); err != nil {
		return s, doc, err
	}
	doc, err = srv.eventDoc(r, e, most)
	return s, doc, err
}

// findInstance returns the original start of the instance with the given ID.
func findInstance(r series.Recurring, id string) (time.Time, error) {
	start, err := time.Parse(series.InstanceIDFormat, id)
	if err != nil || !r.Schedule.Has(start) {
		return start, bridge.Errorf(bridge.NotFound, "the series has no such instance")
	}
	return start, nil
}

// listInstances handles GET events/{id}/instances. The cursor is the ID of the previous page's last instance.
func (srv *server) listInstances(r *request) (reply, error) {
	q, err := parseEventQuery(r)
	if err != nil {
		return reply{}, err
	}
	after, err := time.Parse(series.InstanceIDFormat, q.After)
	if err != nil && q.After != "" {
		return reply{}, bridge.Errorf(bridge.BadRequest, "invalid page cursor: request the first page again")
	}
	s, event, err := srv.loadSeries(r, false)
	if err != nil {
		return reply{}, err
	}
	var a reply
	all := []instanceDoc{}
	for start := range s.Schedule.Starts() {
		if s.IsBeyond(start, q.To) {
			break
		}
		m := s.Instance(start)
		if !start.After(after) || !overlaps(m, q.From, q.To) {
			continue
		}
		if len(all) == q.Limit {
			a.header = http.Header{"Link": {link(r, "after", all[q.Limit-1].Instance, "after")}}
			break
		}
		all = append(all, instanceDocOf(event, m))
	}
	a.body = all
	return a, nil
}

func (srv *server) getInstance(r *request) (reply, error) {
	s, event, err := srv.loadSeries(r, false)
	if err != nil {
		return reply{}, err
	}
	start, err := findInstance(s, r.PathValue("instance"))
	if err != nil {
		return reply{}, err
	}
	return reply{body: instanceDocOf(event, s.Instance(start))}, nil
}

// instanceFields are the fields of a request that changes an instance.
type instanceFields struct {
	Title       *string        `json:"title"`
	Description *string        `json:"description"`
	AllDay      *bool          `json:"is_all_day"`
	StartsAt    *zonedTime     `json:"starts_at"`
	EndsAt      *zonedTime     `json:"ends_at"`
	Status      instanceStatus `json:"status"`
}

// changeInstance handles PATCH events/{id}/instances/{instance}.
func (srv *server) changeInstance(r *request) (reply, error) {
	q, err := decodeBody[instanceFields](r)
	if err == nil {
		err = eventFields{Title: q.Title, Description: q.Description}.check()
	}
	if err != nil {
		return reply{}, err
	}
	s, event, err := srv.loadSeries(r, true)
	if err != nil {
		return reply{}, err
	}
	start, err := findInstance(s, r.PathValue("instance"))
	if err != nil || q == (instanceFields{}) {
		return noContent(), err
	}
	change, err := q.parse(s.Instance(start))
	if err != nil {
		return reply{}, err
	}
	saved, err := srv.env.Schedule().ChangeInstance(r.ctx(), srv.actor(r), s, start, change)
	return reply{body: instanceDocOf(event, saved.Meeting)}, err
}

// parse validates the fields.
func (f instanceFields) parse(instance persist.Meeting) (c series.Change, err error) {
	c.About = f.Description
	if f.Title != nil {
		c.Title = new(bridge.SingleLine(*f.Title))
	}
	if f.Status != "" {
		c.Cancelled = new(f.Status == instanceCancelled)
	}
	if f.AllDay != nil || f.StartsAt != nil || f.EndsAt != nil {
		err = eventFields{AllDay: f.AllDay, StartsAt: f.StartsAt, EndsAt: f.EndsAt}.setTimes(&instance)
		c.AllDay, c.Starts, c.Ends = instance.AllDay, instance.Starts, instance.Ends
	}
	return c, err
}

// overlaps reports whether a meeting ends after from and starts before to. A zero time is no bound.
func overlaps(m persist.Meeting, from, to time.Time) bool {
	return m.Ends.At.After(from) && (to.IsZero() || m.Starts.At.Before(to))
}
