// Package habits is the released import path of [dragoman/dialects/transcript/quirks].
package habits

import "dragoman/dialects/transcript/quirks"

// The classes of fields.
const (
	Plain   = quirks.Plain
	Secret  = quirks.Secret
	Chosen  = quirks.Chosen
	Given   = quirks.Given
	Passing = quirks.Passing
)

type (
	// Dialect is [quirks.Dialect].
	Dialect = quirks.Dialect
	// Frame is [quirks.Frame].
	Frame = quirks.Frame
	// Reply is [quirks.Reply].
	Reply = quirks.Reply
	// Sort is [quirks.Sort].
	Sort = quirks.Sort
)

// IsSecret calls [quirks.IsSecret].
func IsSecret(key string) bool { return quirks.IsSecret(key) }

// Of calls [quirks.Of].
func Of(name string) *Dialect { return quirks.Of(name) }

// Refuses calls [quirks.Refuses].
func Refuses(v any) bool { return quirks.Refuses(v) }
