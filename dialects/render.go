package dialects

import (
	"context"
	"reflect"

	"dragoman/bridge"
)

// Renderers is a dialect's table of the room events that it acts on, one function per event type. S is the
// functions' receiver type, usually the dialect's membership.
type Renderers[S any] map[reflect.Type]func(S, context.Context, bridge.Event) error

// Renderer is one row of Renderers, created by On.
type Renderer[S any] struct {
	event  reflect.Type
	render func(S, context.Context, bridge.Event) error
}

// On returns the row for the event type that render takes, as in On((*membership).onJoined).
func On[S any, E bridge.Event](render func(S, context.Context, E) error) Renderer[S] {
	return Renderer[S]{reflect.TypeFor[E](), func(s S, ctx context.Context, e bridge.Event) error {
		own, _ := e.(E) // the row was found by this type
		return render(s, ctx, own)
	}}
}

// NewRenderers returns a table of rows. It is meant for package variables, and panics if two
// rows take the same event type.
func NewRenderers[S any](rows ...Renderer[S]) Renderers[S] {
	table := make(Renderers[S], len(rows))
	for _, row := range rows {
		if table[row.event] != nil {
			panic("two renderers for " + row.event.String()) //nolint:forbidigo // a programming error that any test detects
		}
		table[row.event] = row.render
	}
	return table
}

// Render calls the function for the type of e. Events without a row are ignored.
func (r Renderers[S]) Render(ctx context.Context, s S, e bridge.Event) error {
	if render := r[reflect.TypeOf(e)]; render != nil {
		return render(s, ctx, e)
	}
	return nil
}
