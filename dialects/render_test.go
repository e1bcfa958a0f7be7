package dialects_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/e2e/dialecttest"
)

func TestRenderers(t *testing.T) {
	said := dialects.On(func(text *string, _ context.Context, e bridge.Said) error { *text += e.Text; return nil })
	table := dialects.NewRenderers(said, dialects.On(func(*string, context.Context, bridge.Kicked) error { return io.EOF }))
	var text string
	for _, e := range []bridge.Event{bridge.Said{Text: "hello"}, bridge.Left{}} {
		if err := table.Render(t.Context(), &text, e); err != nil || text != "hello" {
			t.Errorf("after %T: %q, %v", e, text, err)
		}
	}
	if err := table.Render(t.Context(), &text, bridge.Kicked{}); !errors.Is(err, io.EOF) {
		t.Errorf("the renderer's error became %v", err)
	}
	if got := dialecttest.Rendered(table); !slices.Equal(got, []string{"Kicked", "Said"}) {
		t.Errorf("the table has %v", got)
	}
	defer func() {
		if recover() == nil {
			t.Error("two rows for one event were accepted")
		}
	}()
	dialects.NewRenderers(said, said)
}
