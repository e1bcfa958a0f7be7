package dialects

import "net/http"

// Mux registers a dialect's routes. http.ServeMux implements it.
type Mux interface {
	Handle(pattern string, h http.Handler)
	HandleFunc(pattern string, h func(http.ResponseWriter, *http.Request))
}

// Patterns is a Mux that only records the patterns. A dialect mounts its routes on it to list its clients'
// requests.
type Patterns []string

// Handle implements Mux.
func (p *Patterns) Handle(pattern string, _ http.Handler) { *p = append(*p, pattern) }

// HandleFunc implements Mux.
func (p *Patterns) HandleFunc(pattern string, _ func(http.ResponseWriter, *http.Request)) {
	*p = append(*p, pattern)
}
