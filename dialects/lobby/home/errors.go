package home

import (
	"cmp"
	"errors"
	"net/http"

	"dragoman/bridge"
)

// errorDoc is the body of a response with an error.
type errorDoc struct {
	Error  string        `json:"error"`
	Reason bridge.Notice `json:"reason"`
	// Discarded lists the changed dates that a refused save would discard; see meetingForm.KeepsDates.
	Discarded []dateDoc `json:"discarded,omitempty"`
}

// reasonOf returns the translatable message of an error. In other languages than English, one without a translation
// gets a general text for its code.
func reasonOf(err error, fallback bridge.NoticeKind) bridge.Notice {
	n := bridge.ReasonOf(err)
	n.Kind = cmp.Or(n.Kind, map[bridge.Code]bridge.NoticeKind{bridge.TooMany: "refusal.tooMany", bridge.Forbidden: "refusal.forbidden"}[bridge.CodeOf(err)], fallback)
	return n
}

func describeError(err error) errorDoc {
	fallback := bridge.NoticeKind("refusal.internal")
	if statusOf(err) < http.StatusInternalServerError {
		fallback = "refusal.invalid"
	}
	doc := errorDoc{Error: bridge.MessageOf(err), Reason: reasonOf(err, fallback)}
	if e, ok := errors.AsType[discardError](err); ok {
		doc.Discarded = e.dates
	}
	return doc
}
