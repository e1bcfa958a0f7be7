package transcript

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dragoman/config/textfile"
)

// checkClients returns an error if a step names a client that has not connected.
func (s *Script) checkClients() error {
	senders, dialled := map[string]bool{}, map[string]bool{}
	for i := range s.Steps {
		if step := &s.Steps[i]; step.Do == "dial" {
			senders[step.Who], senders[ParticipantOf(step.Who)] = true, true
		}
	}
	for i := range s.Steps {
		step := &s.Steps[i]
		if name := step.connectionUsed(); name != "" && !dialled[name] {
			return errUnknownClient(step, name, dialled)
		}
		if step.Do == "dial" {
			dialled[step.Who] = true
		}
		for _, name := range slices.Concat(step.Hears, step.Sees, step.Silent) {
			if !senders[name] && !senders[strings.TrimSuffix(name, ScreenSuffix)] {
				return errUnknownClient(step, name, senders)
			}
		}
	}
	return nil
}

// connectionUsed returns the client whose earlier dial step the step needs, or "".
func (s *Step) connectionUsed() string {
	switch s.Do {
	case "dial":
		return s.Resumes
	case "http":
		return ""
	}
	return s.Who
}

func errUnknownClient(s *Step, name string, known map[string]bool) error {
	names := slices.Sorted(maps.Keys(known))
	return fmt.Errorf("line %d: unknown client %q: no earlier dial step has that name (clients: %s)%s",
		s.Line, name, Shorten(strings.Join(names, ", ")), textfile.DidYouMean(name, names))
}
