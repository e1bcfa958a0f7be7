package recording

import (
	"context"
	"time"

	"dragoman/bridge"
)

// Timelines stores the notes of recordings, and deletes them with their recording.
type Timelines interface {
	// Update deletes the notes that match any filter, and then adds those whose ID is new. It returns NotFound for an
	// unknown or deleted recording.
	Update(ctx context.Context, id bridge.UUID, remove []NoteFilter, add []Note) error
	// List returns a recording's notes, oldest first.
	List(ctx context.Context, id bridge.UUID) ([]Note, error)
}

// NoteKind is the type of a Note. Its values are stored and must not change.
type NoteKind string

// The kinds of note.
const (
	ChatNote    NoteKind = "chat"    // a public message
	CaptionNote NoteKind = "caption" // transcribed speech
	SpeakerNote NoteKind = "speaker" // a change of the speaker
	SpanNote    NoteKind = "span"    // a period without a cut; the main file is the sequence of all spans
	GapNote     NoteKind = "gap"     // missing media; Text is "audio", "video", or empty for all
	NameNote    NoteKind = "name"    // the name of a participant with a Loss
	AccountNote NoteKind = "account" // a participant's account, for erasure; List omits it, and no filter matches it
)

// A Note is an item on a recording's timeline. The JSON form is the stored form.
type Note struct {
	ID          string               `json:"id"`
	Kind        NoteKind             `json:"kind"`
	At          time.Time            `json:"at"`
	Length      time.Duration        `json:"length,omitempty"` // of a caption, a span or a gap
	Participant bridge.ParticipantID `json:"participant,omitzero"`
	User        bridge.UserID        `json:"-"` // for export and erasure; List omits it
	Name        string               `json:"name,omitempty"`
	Text        string               `json:"text,omitempty"`
}

// NewAccountNote returns the AccountNote of a participant.
func NewAccountNote(p bridge.Participant) Note {
	return Note{ID: "account " + p.ID.String(), Kind: AccountNote, At: p.Joined, Participant: p.ID, User: p.User}
}

// NoteFilter matches the notes that are equal to it in any field that is not zero.
type NoteFilter struct {
	Kind        NoteKind
	Participant bridge.ParticipantID
	User        bridge.UserID
}

// Matches reports whether the filter matches a note.
func (f NoteFilter) Matches(n Note) bool {
	if n.Kind == AccountNote {
		return false
	}
	return f.Kind == n.Kind || !f.Participant.IsZero() && f.Participant == n.Participant || f.User != "" && f.User == n.User
}
