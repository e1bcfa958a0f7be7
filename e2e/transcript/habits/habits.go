// Package habits is the released import path of [dragoman/dialects/transcript/habits].
package habits

import "dragoman/dialects/transcript/habits"

// The classes of fields.
const (
	Plain   = habits.Plain
	Secret  = habits.Secret
	Chosen  = habits.Chosen
	Given   = habits.Given
	Passing = habits.Passing
)

type (
	// Dialect is [habits.Dialect].
	Dialect = habits.Dialect
	// Frame is [habits.Frame].
	Frame = habits.Frame
	// Reply is [habits.Reply].
	Reply = habits.Reply
	// Sort is [habits.Sort].
	Sort = habits.Sort
)

// IsSecret calls [habits.IsSecret].
func IsSecret(key string) bool { return habits.IsSecret(key) }

// Of calls [habits.Of].
func Of(name string) *Dialect { return habits.Of(name) }

// Refuses calls [habits.Refuses].
func Refuses(v any) bool { return habits.Refuses(v) }
