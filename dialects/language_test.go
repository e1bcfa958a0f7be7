package dialects

import (
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog/catalogtest"
)

func TestServerWrittenChatHasTheReadersLanguage(t *testing.T) {
	env := Env{Catalog: catalogtest.New("de", "en")}
	english := &Conn{Env: env, Request: &http.Request{Header: http.Header{"Accept-Language": {"fr", "en;q=0.5"}}}}
	for _, c := range []struct {
		reader     *Conn
		kind, want string
	}{
		{english, "notice.spreed.presentation", "[presentation]"},
		{&Conn{Env: env}, "notice.spreed.presentation", "[Präsentation]"},
		{english, "future", "original"},
		{english, "", "original"},
	} {
		got := c.reader.translateChat(bridge.Said{Text: "original", Attrs: map[string]string{AttrTextKind: c.kind}})
		if text := got.(bridge.Said).Text; !strings.HasPrefix(text, c.want) {
			t.Errorf("kind %q: got %q, want %q", c.kind, text, c.want)
		}
	}
}
