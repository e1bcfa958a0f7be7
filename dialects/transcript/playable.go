package transcript

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dragoman/config/textfile"
)

// Check returns an error if a replay could not check a step: it has an unknown client or variable, or a field without
// effect. Read accepts such a file, so that the commands that only read it still can.
func (s *Script) Check() error {
	if err := cmp.Or(s.checkClients(), s.checkVariables()); err != nil {
		return err
	}
	encodings := map[string]string{} // of each client's latest dial step
	for i := range s.Steps {
		step := &s.Steps[i]
		if step.Do == "dial" {
			encodings[step.Who] = step.Encoding
		}
		if err := cmp.Or(step.checkEffect(s.Dialect == Meeting), step.checkReceives(encodings[step.Who])); err != nil {
			return fmt.Errorf("line %d: %w", step.Line, err)
		}
	}
	return nil
}

// checkEffect finds the fields that a replay would not play.
func (s *Step) checkEffect(inMeeting bool) error {
	switch {
	case s.Do == "media":
		return s.checkMedia(inMeeting)
	case s.Do == "dial" && s.Expect != nil && (len(s.Expect.Headers) > 0 || s.Expect.Body.Set || s.Expect.Text.Set):
		return errors.New(`the "expect" of a dial step has only "status"; use an http step to check a response`)
	case s.Channel != "" && !inMeeting:
		return errors.New(`"channel" is only valid in the transcript of a meeting`)
	}
	return nil
}

func (s *Step) checkMedia(inMeeting bool) error {
	acts, checks := s.Publish != "" || s.Hangs != "", len(s.Hears)+len(s.Sees)+len(s.Silent) > 0
	switch {
	case !acts && !checks && s.Receives == "":
		return errors.New("a media step needs one of publish, hears, sees, silent, hangs_up and receives")
	case inMeeting && acts && checks, s.Receives != "" && (acts || checks):
		return errors.New("this media step has more than one purpose; split it")
	}
	return nil
}

func (s *Step) checkReceives(encoding string) error {
	if s.Receives != "" && encoding == "" {
		return errors.New(`"receives" needs a client that has dialled with "encoding":"livekit"; use "hears" or "sees"`)
	}
	return nil
}

// checkVariables finds the variables that a step uses and that no step defines. Recording and learning may have removed
// the capture of a numbered variable. The next recorded expectation then binds it.
func (s *Script) checkVariables() error {
	defined := definitions{}
	for i := range s.Steps {
		defined.count(&s.Steps[i], 1)
	}
	for i := range s.Steps {
		step := &s.Steps[i]
		for name := defined.findMissing(step); name != ""; name = defined.findMissing(step) {
			if step.T == 0 || step.Dir != "<" && step.Expect == nil || !IsNumbered(name) {
				nearest := textfile.DidYouMean(name, append(slices.Sorted(maps.Keys(defined)), "server"))
				return fmt.Errorf("line %d: %w %q: no step captures or declares it%s", step.Line, ErrUndefined, name, nearest)
			}
			defined[name]++
		}
	}
	return nil
}
