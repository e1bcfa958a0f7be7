package bridge

import "slices"

// encryptedMark starts the id of an end-to-end encrypted publication, which is a UUID of version 8 (RFC 9562, 5.8).
var encryptedMark = [...]byte{0xe2, 0xee, 0xe2, 0xee}

// TopicEncrypted is the topic of a Send without data, which announces that the sender's messages are end-to-end
// encrypted. A session without ShowsEncrypted receives the first one as Unplayable with EncryptedMessages.
const TopicEncrypted = "encrypted/messages"

// NewEncryptedPublicationID returns a random id for a publication whose media is end-to-end encrypted. Only sessions
// with ShowsEncrypted see and receive such a publication.
func NewEncryptedPublicationID() PublicationID {
	id := NewPublicationID()
	copy(id.uuid[:], encryptedMark[:])
	id.uuid[6] = id.uuid[6]&0x0f | 0x80
	return id
}

// Encrypted reports whether the publication's media is end-to-end encrypted.
func (id PublicationID) Encrypted() bool {
	return [4]byte(id.uuid[:]) == encryptedMark && id.uuid[6]>>4 == 8
}

// withholds reports whether a publication is hidden from this session, because its client cannot decrypt it.
func (st *sessionState) withholds(id PublicationID) bool { return id.Encrypted() && !st.showsEncrypted }

// withoutEncrypted returns a snapshot without the publications that are hidden from this session.
func (st *sessionState) withoutEncrypted(at Snapshot) Snapshot {
	hidden := func(p Publication) bool { return st.withholds(p.ID) }
	if slices.ContainsFunc(at.Publications, hidden) {
		for _, p := range at.Publications {
			st.noticeEncrypted(p)
		}
		at.Publications = slices.DeleteFunc(slices.Clone(at.Publications), hidden)
	}
	return at
}

// hideEncrypted removes the publications that are hidden from this session from events, in place.
func (st *sessionState) hideEncrypted(events []Event) []Event {
	if st.showsEncrypted {
		return events
	}
	kept := events[:0]
	for _, e := range events {
		var id PublicationID
		switch is := e.(type) {
		case Entered:
			e = mapSnapshot(e, st.withoutEncrypted)
		case Data:
			if is.Topic == TopicEncrypted {
				if st.noticedMessages || st.kind == Service {
					continue
				}
				e, st.noticedMessages = Unplayable{Why: EncryptedMessages}, true
			}
		case Unplayable:
			if st.repeatsEncryptedNotice(is) {
				continue
			}
		case Published:
			id = is.Pub.ID
			st.noticeEncrypted(is.Pub)
		case PublicationChanged:
			id = is.Pub.ID
		case Unpublished:
			id = is.Pub.ID
		}
		if !id.Encrypted() {
			kept = append(kept, e)
		}
	}
	return kept
}

// noticeEncrypted queues the notice about a publication that is hidden from this session. The notice stands for both
// tracks. A service of this server has no user to notify.
func (st *sessionState) noticeEncrypted(p Publication) {
	if st.withholds(p.ID) && st.kind != Service {
		st.out.Push(PeerUndecodable{Pub: p.ID, Track: Video})
	}
}

// repeatsEncryptedNotice reports whether e is a notice about a hidden publication other than the session's first.
func (st *sessionState) repeatsEncryptedNotice(e Unplayable) bool {
	if !e.ID.Encrypted() {
		return false
	}
	repeated := st.noticedTracks
	st.noticedTracks = true
	return repeated
}

// markEncryptedReported counts all known encrypted publications as reported, because one report stands for all. That
// saves a round trip to the room for each.
func (st *sessionState) markEncryptedReported(t Track) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for id, known := range st.known.All() {
		if id.Encrypted() && !known.unplayable[t] {
			reported := *known
			reported.unplayable[t] = true
			st.known.Put(id, reported)
			st.local.count.unplayable.Add(1)
		}
	}
}
