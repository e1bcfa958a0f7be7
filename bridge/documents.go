package bridge

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"
)

// documents holds the shared documents of a room.
type documents struct {
	byKey map[string]Doc
	bytes int
}

// put stores a document, or deletes it if it has no value.
func (d *documents) put(doc Doc) {
	d.bytes -= d.byKey[doc.Key].size()
	delete(d.byKey, doc.Key)
	if len(doc.Value) > 0 {
		d.bytes += doc.size()
		d.byKey[doc.Key] = doc
	}
}

func (d *documents) list() []Doc {
	return slices.SortedFunc(maps.Values(d.byKey), func(a, b Doc) int { return cmp.Compare(a.Key, b.Key) })
}

func (c PutDoc) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	old, exists := r.docs.byKey[c.Key]
	if !m.Can.Has(SendingData) && (!exists || old.Owner != m.ID) {
		return Errorf(Forbidden, "you are not allowed to do that")
	}
	if err := r.docs.check(c, old); err != nil {
		return err
	}
	n := Doc{Key: c.Key, Value: slices.Clone(c.Value), Version: old.Version + 1, Owner: old.Owner}
	if !exists {
		n.Owner = m.ID
	}
	if err := r.checkMemory(n.size() - old.size()); err != nil {
		return err
	}
	r.docs.put(n)
	r.events.broadcast(DocChanged{Doc: n, By: m.actorID()})
	return nil
}

// size returns the bytes that a document counts towards MaxDocs; 0 for the zero Doc.
func (d Doc) size() int { return len(d.Key) + len(d.Value) }

func (d *documents) check(c PutDoc, old Doc) error {
	switch {
	case c.Key == "" || len(c.Key) > maxScope || !utf8.ValidString(c.Key):
		return Errorf(BadRequest, "the document name is empty, too long or not UTF-8")
	case c.IfVersion == 0 && old.Version != 0:
		return Errorf(Exists, "the document already exists")
	case c.IfVersion != AnyVersion && c.IfVersion != old.Version:
		return Errorf(Exists, "the document was changed by another participant")
	case len(c.Value) == 0 && old.Version == 0:
		return Errorf(NotFound, "there is no such document")
	case old.Version == 0 && len(d.byKey) >= maxDocs:
		return Errorf(TooMany, "the room has too many documents")
	case len(c.Value) > 0 && d.bytes-old.size()+len(c.Key)+len(c.Value) > MaxDocs:
		return Errorf(BadRequest, "the room's documents would exceed %d bytes in total", MaxDocs)
	}
	return nil
}
