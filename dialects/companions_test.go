package dialects_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"dragoman/dialects"
)

func TestCompanionURL(t *testing.T) {
	public := &url.URL{Scheme: "https", Host: "meet.example.org"}
	for _, c := range []struct {
		public        *url.URL
		request, want string
	}{
		{nil, "http://localhost:8080/signaling", "ws://localhost:8080/k3k/livekit"},
		{nil, "https://controller.example.org/signaling", "wss://controller.example.org/livekit"},
		{public, "http://127.0.0.1:8080/k3k/signaling", "wss://meet.example.org/k3k/livekit"},
		{public, "http://controller.example.org/signaling", "wss://meet.example.org/k3k/livekit"},
		{public, "http://talk.example.org/signaling", "wss://talk.example.org/livekit"},
	} {
		e := dialects.PublicEndpoints{Public: c.public, Prefix: "/k3k/", Label: "controller", Hosts: []string{"talk.example.org"}}
		if got := e.CompanionURL(httptest.NewRequest(http.MethodGet, c.request, nil)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.request, got, c.want)
		}
	}
}
