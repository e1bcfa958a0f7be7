package k3k

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// exceptionField is a field that an exception has only with an attribute, and otherwise inherits from its series.
func exceptionField(name, attr string, get func(persist.Meeting) []any, set func(*persist.Meeting, persist.Meeting)) importedField[persist.Meeting] {
	own := func(m persist.Meeting) []any {
		if m.Attrs[attr] == "" {
			return nil
		}
		return get(m)
	}
	return importedField[persist.Meeting]{name, own, func(to *persist.Meeting, m persist.Meeting) {
		set(to, m)
		copyAttr(to, m, attr)
	}}
}

var importedExceptionFields = []importedField[persist.Meeting]{
	exceptionField("title", series.AttrOwnTitle, func(m persist.Meeting) []any { return []any{m.Title} },
		func(to *persist.Meeting, m persist.Meeting) { to.Title = m.Title }),
	exceptionField("description", series.AttrOwnDescription, func(m persist.Meeting) []any { return []any{m.About} },
		func(to *persist.Meeting, m persist.Meeting) { to.About = m.About }),
	exceptionField("times", series.AttrOwnTimes, scheduleValues,
		func(to *persist.Meeting, m persist.Meeting) {
			to.AllDay, to.Starts, to.Ends = m.AllDay, m.Starts, m.Ends
		}),
	{"status", func(m persist.Meeting) []any { return []any{m.Cancelled} }, func(to *persist.Meeting, m persist.Meeting) { to.Cancelled = m.Cancelled }},
}

// findSeries returns a series of this or an earlier import, with its exceptions.
func (im *importer) findSeries(ctx context.Context, id persist.MeetingID) (*series.Recurring, error) {
	r := im.series[id]
	if r == nil {
		e, err := im.store.Meetings().Get(ctx, id, persist.AccountID{})
		if bridge.CodeOf(err) == bridge.NotFound {
			err = errors.New("its series is not imported")
		}
		if err != nil {
			return nil, err
		}
		r = &series.Recurring{Meeting: e.Meeting}
	}
	if r.Schedule != nil {
		return r, nil
	}
	loaded, err := im.env.Schedule().LoadSeries(ctx, r.Meeting)
	if err == nil {
		im.series[id] = &loaded
	}
	return &loaded, err
}

// convertException validates an exception, and returns it with its series.
func (im *importer) convertException(ctx context.Context, x *exported) (_ *series.Recurring, m persist.Meeting, _ error) {
	r, err := im.findSeries(ctx, x.Series)
	if err := errors.Join(err, x.check()); err != nil {
		return nil, m, err
	}
	start, err := findInstance(*r, x.Instance)
	if err != nil {
		return nil, m, err
	}
	m = r.NewException(start)
	m.Attrs = im.markImported(nil)
	change, err := instanceFields{x.Title, x.Description, x.AllDay, x.StartsAt, x.EndsAt, x.Status}.parse(r.InstanceWith(start, m))
	r.Apply(&m, change, r.Creator)
	return r, m, err
}

func (im *importer) importException(ctx context.Context, x *exported) (importOutcome, error) {
	what := "exception " + x.ID
	if im.omittedEvents[x.Series] {
		return im.leaveAlone(what, "its series is left alone"), nil
	}
	r, m, err := im.convertException(ctx, x)
	if err != nil && im.rescheduled[x.Series] && !isStoreFailure(err) {
		return im.leaveAlone(what, "its series was rescheduled on Dragoman"), nil
	}
	if err != nil {
		return itemIgnored, err
	}
	record, err := im.loadRecord(ctx, "exception", m.ID)
	if err != nil {
		return itemIgnored, err
	}
	if stored, exists := r.Exception(m.Occurrence); exists {
		return im.updateException(ctx, what, record, stored, m)
	}
	// Users delete no exceptions. They end with a change of the series, which either server may have undone since.
	record.is = digestFields(record, importedExceptionFields, m)
	if im.staysDeleted(record) && maps.Equal(record.was, record.is) {
		return im.leaveAlone(what, deletedLocally), nil
	}
	if err := im.cfg.Limits.ofSchedule().CheckExceptions(*r); err != nil {
		return itemIgnored, err
	}
	r.Exceptions = append(r.Exceptions, m)
	slices.SortFunc(r.Exceptions, func(a, b persist.Meeting) int { return a.Occurrence.Compare(b.Occurrence) })
	return itemCreated, im.storeException(ctx, m.Series, record, func(ctx context.Context) error { return im.store.Meetings().Create(ctx, m) })
}

func (im *importer) updateException(ctx context.Context, what string, record *sourceRecord, stored, source persist.Meeting) (importOutcome, error) {
	if stored.Attrs[attrImported] != "" {
		im.adoptException(record, stored)
	} else if !record.exists() { // each server has changed the original date
		record.was = digestFields(record, importedExceptionFields, persist.Meeting{})
	}
	mergeInto := func(m *persist.Meeting) *itemMerge {
		merge := im.newMerge()
		mergeFields(merge, record, importedExceptionFields, m, source)
		im.mergeMark(merge, &m.Attrs)
		m.Updated = time.Now()
		return merge
	}
	merge := mergeInto(&stored)
	if !merge.changed {
		return im.report(what, merge), im.saveRecords(ctx, record)
	}
	return im.report(what, merge), im.storeException(ctx, source.Series, record, func(ctx context.Context) error {
		_, err := im.store.Meetings().Change(ctx, stored.ID, func(m *persist.Meeting) error {
			mergeInto(m)
			return nil
		})
		return err
	})
}

// storeException commits a change of an exception, and stores the end of its series.
func (im *importer) storeException(ctx context.Context, of persist.MeetingID, record *sourceRecord, change func(context.Context) error) error {
	if err := im.commit(ctx, change, record); err != nil || im.DryRun {
		return err
	}
	_, err := im.env.Schedule().StoreLastEnd(ctx, im.series[of].Meeting, 1)
	return err
}
