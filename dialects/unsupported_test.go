package dialects_test

import (
	"strings"
	"testing"

	"dragoman/dialects"
)

func TestCheckRouteMasksPathValues(t *testing.T) {
	patterns := []string{"GET /rooms/{room}", "GET /rooms/all", "/sessions/{id}/{$}"}
	for request, want := range map[string]dialects.Verdict{
		"HEAD /rooms/sesame":                     {Name: "HEAD /rooms/*", Supported: true},
		"GET /rooms/all":                         {Name: "GET /rooms/all", Supported: true},
		"PATCH /sessions/sesame/":                {Name: "PATCH /sessions/*/", Supported: true},
		"PUT /rooms/sesame":                      {Name: "PUT /rooms/*"},
		"GET /rooms":                             {Name: "GET /rooms"},
		"GET /rooms/sesame/shared_folder/sesame": {Name: "GET /rooms/*/shared_folder/*"},
		"GET /rooms/x/0123456789":                {Name: "GET /rooms/*/*"},
		"GET /kQzXbTrWpLmNaB":                    {Name: "GET /*"},
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := dialects.CheckRoute(patterns, method, path); got != want {
			t.Errorf("%s: got %v, want %v", request, got, want)
		}
	}
}
