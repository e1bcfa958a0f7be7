package k3k

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// sourceRecordLife must outlast any migration, because a deleted item returns without its record.
const sourceRecordLife = 100 * 365 * 24 * time.Hour

// sourceRecord describes an item as the controller had it at the last import. It is stored as a ticket, and outlasts
// the item's deletion or erasure on Dragoman. It therefore holds digests instead of names, addresses and passwords.
type sourceRecord struct {
	name    string
	was, is map[string]string // by field: at the last import, and now
	// adopted is set if the item is stored, but has no record. keepsLocal then selects Dragoman's version of the fields
	// that differ.
	adopted, keepsLocal bool
}

func sourceTicket(kind string, id any) string { return fmt.Sprint("k3k import\x00", kind, " ", id) }

// loadRecord returns an empty record for an item that has none.
func (im *importer) loadRecord(ctx context.Context, kind string, id any) (*sourceRecord, error) {
	r := &sourceRecord{name: sourceTicket(kind, id), is: map[string]string{}}
	data, err := im.store.Tickets().Get(ctx, bridge.Secret(r.name))
	if err == nil {
		err = json.Unmarshal(data, &r.was)
	}
	return r, bridge.IgnoreCode(err, bridge.NotFound)
}

// saveRecords stores the records that have changed.
func (im *importer) saveRecords(ctx context.Context, records ...*sourceRecord) error {
	for _, r := range records {
		if im.DryRun || r.exists() && maps.Equal(r.was, r.is) {
			continue
		}
		data, err := json.Marshal(r.is)
		if err == nil {
			err = im.store.Tickets().Put(ctx, persist.TicketImport, bridge.Secret(r.name), data, time.Now().Add(sourceRecordLife))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteRecord lets a later import create an item again.
func (im *importer) deleteRecord(ctx context.Context, kind string, id any) error {
	_, err := im.store.Tickets().Take(ctx, bridge.Secret(sourceTicket(kind, id)))
	return bridge.IgnoreCode(err, bridge.NotFound)
}

// commit stores a change together with its records.
func (im *importer) commit(ctx context.Context, change func(context.Context) error, records ...*sourceRecord) error {
	return im.write(func() error {
		return im.store.Atomically(ctx, func(ctx context.Context) error {
			if err := change(ctx); err != nil {
				return err
			}
			return im.saveRecords(ctx, records...)
		})
	})
}

func (r *sourceRecord) exists() bool { return r.was != nil }

// digest is salted with the record's name, of which the store has only a keyed hash. It is short, so that the record of
// an event with persist.MaxAttendees fits into a ticket.
func (r *sourceRecord) digest(values ...any) string {
	h := sha256.New()
	for _, v := range append([]any{r.name}, values...) {
		h.Write(fmt.Appendf(nil, "%q", fmt.Sprint(v)))
	}
	return base64.RawStdEncoding.EncodeToString(h.Sum(nil)[:6])
}

// adopt marks a stored item that has no record.
func (r *sourceRecord) adopt() { r.adopted = !r.exists() }

// staysDeleted reports whether an item that is not stored must not be created.
func (im *importer) staysDeleted(r *sourceRecord) bool {
	return (r.exists() || r.adopted && r.keepsLocal) && !im.Overwrite
}

// importedField is a part of an item that is compared and copied as a whole.
type importedField[T any] struct {
	name string // in the output and in stored records
	get  func(T) []any
	set  func(to *T, from T)
}

// digestFields returns the entries of an item's record.
func digestFields[T any](r *sourceRecord, fields []importedField[T], item T) map[string]string {
	digests := map[string]string{}
	for _, f := range fields {
		digests[f.name] = r.digest(f.get(item)...)
	}
	return digests
}

// itemMerge decides for each field of a stored item whether it gets the controller's value.
type itemMerge struct {
	overwrite  bool // see ImportOptions
	localWins  bool // for a field that has changed on both servers
	changed    bool
	unrecorded bool     // a difference was decided without a record
	kept, lost []string // the fields in which Dragoman's change stays, or is replaced
}

// mergeField calls take if a field gets the controller's value. It compares the field's digests: at the last import, on
// Dragoman, and on the controller.
func (m *itemMerge) mergeField(name, base, local, source string, take func()) {
	switch {
	case local == source:
		return
	case !m.overwrite && (source == base || local != base && m.localWins):
		m.kept = append(m.kept, name)
		return
	case local != base:
		m.lost = append(m.lost, name)
	}
	m.changed = true
	take()
}

// mergeAdopted is mergeField for an item without a record.
func (m *itemMerge) mergeAdopted(name string, differs, keepsLocal bool, take func()) {
	if !differs {
		return
	}
	m.unrecorded = true
	if keepsLocal && !m.overwrite {
		m.kept = append(m.kept, name)
		return
	}
	m.lost, m.changed = append(m.lost, name), true
	take()
}

// mergeFields copies the fields that have changed on the controller to a stored item, and adds all fields to the record.
func mergeFields[T any](m *itemMerge, r *sourceRecord, fields []importedField[T], stored *T, source T) {
	local := digestFields(r, fields, *stored)
	maps.Copy(r.is, digestFields(r, fields, source))
	for _, f := range fields {
		take := func() { f.set(stored, source) }
		if r.adopted {
			m.mergeAdopted(f.name, local[f.name] != r.is[f.name], r.keepsLocal, take)
		} else {
			m.mergeField(f.name, r.was[f.name], local[f.name], r.is[f.name], take)
		}
	}
}

func (im *importer) newMerge() *itemMerge { return &itemMerge{overwrite: im.Overwrite} }

// report adds a merge to the result, and returns its outcome.
func (im *importer) report(what string, m *itemMerge) importOutcome {
	note := ""
	if m.unrecorded {
		note = noRecord
	}
	list := func(names []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ") + note
	}
	if len(m.lost) > 0 {
		im.result.Replaced = append(im.result.Replaced, what+": "+list(m.lost))
	}
	if len(m.kept) > 0 {
		im.leaveAlone(what, "Dragoman's "+list(m.kept))
	}
	switch {
	case m.changed:
		return itemUpdated
	case len(m.kept) > 0:
		return itemIgnored
	}
	return itemPresent
}

const deletedLocally = "deleted on Dragoman"

// leaveAlone reports an item that continues to differ from the controller's.
func (im *importer) leaveAlone(what, why string) importOutcome {
	im.result.LeftAlone = append(im.result.LeftAlone, what+": "+why)
	return itemIgnored
}
