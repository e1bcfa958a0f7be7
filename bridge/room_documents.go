package bridge

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"
)

// Lifetime is how long a document lasts unless it is deleted. Its values are stored.
type Lifetime uint8

// The lifetimes. All of them outlast a failover.
const (
	// UntilDisconnect is for the state of connected programs. It ends when the room disconnects all participants, by
	// CloseRoom, the time limit or a restart.
	UntilDisconnect Lifetime = iota
	ForMeeting
	ForRoom
)

// storedDoc is the stored form of a Doc.
type storedDoc struct {
	Key      string        `json:"key"`
	Value    []byte        `json:"value"`
	Version  uint64        `json:"version"`
	Owner    ParticipantID `json:"owner,omitzero"`
	Lifetime Lifetime      `json:"lifetime"`
}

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
		return Errorf(Forbidden, "you are not allowed to do that").WithReason("refusal.forbidden")
	}
	if err := r.docs.check(c, old); err != nil {
		return err
	}
	n := Doc{Key: c.Key, Value: slices.Clone(c.Value), Version: old.Version + 1, Owner: old.Owner, Lifetime: c.Lifetime}
	if !m.Kind.Hidden() {
		n.Lifetime = ForMeeting
	}
	if !exists {
		n.Owner = m.ID
	}
	if err := r.checkMemory(n.size() - old.size()); err != nil {
		return err
	}
	r.setDoc(n, m.actorID())
	return nil
}

// setDoc stores and announces a document. Those of a meeting are checkpointed in batches.
func (r *room) setDoc(d Doc, by ParticipantID) {
	switch max(d.Lifetime, r.docs.byKey[d.Key].Lifetime) {
	case ForRoom:
		r.changes.mark()
	case ForMeeting:
		r.changes.markSoon()
	}
	r.docs.put(d)
	r.broadcast(DocChanged{Doc: d, By: by})
}

func (r *room) deleteDocs(with Lifetime) {
	for _, d := range r.docs.list() {
		if d.Lifetime == with {
			r.setDoc(Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}, ParticipantID{})
		}
	}
}

// mergeDoc takes over a document of another instance of the room, if it is newer.
func (r *room) mergeDoc(d Doc) {
	if old := r.docs.byKey[d.Key]; d.Version > old.Version && r.docs.bytes-old.size()+d.size() <= MaxDocs {
		r.setDoc(d, ParticipantID{})
	}
}

// listStoredDocs returns Checkpoint.Docs. The writer of a ForRoom document also changes the definition, if the room
// has one, because Checkpoint.Lasting has no documents.
func (r *room) listStoredDocs() (all []storedDoc) {
	for _, d := range r.docs.list() {
		if d.Lifetime != UntilDisconnect {
			all = append(all, storedDoc(d))
		}
	}
	return all
}

func (r *room) mergeStoredDocs(all []storedDoc) {
	for _, d := range all {
		r.mergeDoc(Doc(d))
	}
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
