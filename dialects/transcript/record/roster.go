package record

import (
	"fmt"
	"time"

	"dragoman/dialects/transcript"
)

// roster finds the participants that the server announces although they did not connect through the recorder.
type roster struct {
	own       *cache[struct{}]     // IDs of recorded clients
	outsiders map[string]time.Time // when each other ID was first announced; at most cacheSize
}

func (r *roster) add(own, announced []string, now time.Time) {
	for _, id := range own {
		r.own.put(id, struct{}{})
		delete(r.outsiders, id)
	}
	for _, id := range announced {
		if _, ok := r.own.get(id); !ok && r.outsiders[id].IsZero() && len(r.outsiders) < cacheSize {
			r.outsiders[id] = now
		}
	}
}

// Outsiders returns the number of participants that are not connected through the recorder, among those announced
// at least age ago. A recorded client may be announced to others shortly before it receives its own ID.
func (r *Transcriber) Outsiders(age time.Duration) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, since := range r.d.roster.outsiders {
		if r.now().Sub(since) >= age {
			n++
		}
	}
	return n
}

// MarkOutsiders ends a closed transcript with an "incomplete" step if it has outsiders, and returns their number.
func (r *Transcriber) MarkOutsiders() (int, error) {
	n := r.Outsiders(0)
	if n == 0 {
		return 0, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return n, r.to.step(&transcript.Step{Do: "incomplete", Note: fmt.Sprintf("participants that did not connect through the recorder: %d", n)})
}

// HasSignalling reports whether a step for which transcript.IsSignalling holds was recorded.
func (r *Transcriber) HasSignalling() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.signalling
}
