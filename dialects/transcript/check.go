package transcript

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/config/textfile"
)

// checkPattern rejects unknown matchers and invalid matcher arguments.
func checkPattern(v any) error {
	if p, ok := AsMatcher(v); ok {
		return checkMatcher(p)
	}
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			if err := checkPattern(x); err != nil {
				return err
			}
		}
	case map[string]any:
		for k, x := range v {
			if err := checkPattern(x); err != nil {
				return fmt.Errorf("%s: %w", k, err)
			}
			if k == "$rest" && x != true {
				return errors.New("$rest can only be true")
			}
		}
	}
	return nil
}

func checkMatcher(p map[string]any) error {
	all := matchers()
	for k, arg := range p {
		if k == "$rest" {
			if _, ok := p["$unordered"]; !ok || arg != true {
				return errors.New("$rest beside a matcher is only allowed with $unordered and must be true")
			}
			continue
		}
		known, ok := all[k]
		if !ok {
			return fmt.Errorf("unknown matcher %s (valid matchers: %s)%s", k, strings.Join(matcherNames(), " "), textfile.DidYouMean(k, matcherNames()))
		}
		if err := known.check(arg); err != nil {
			return fmt.Errorf("%s: %w", k, err)
		}
	}
	return nil
}

func isTrue(arg any) error {
	if arg != true {
		return errors.New("want true")
	}
	return nil
}

func isText(arg any) error {
	if s, ok := arg.(string); !ok || s == "" {
		return errors.New("want a name")
	}
	return nil
}

func isRegexp(arg any) error {
	s, ok := arg.(string)
	if !ok {
		return errors.New("want a regular expression")
	}
	if strings.Contains(s, "${") { // placeholders are only expanded during replay
		return nil
	}
	_, err := compile(s)
	return err
}

func isRange(arg any) error {
	_, _, err := numRange(arg)
	return err
}

func isDuration(arg any) error {
	s, ok := arg.(string)
	if !ok {
		return errors.New("want a duration")
	}
	_, err := time.ParseDuration(s)
	return err
}

func isObject(arg any) error {
	if _, ok := arg.(map[string]any); !ok {
		return errors.New("want an object")
	}
	return checkPattern(arg)
}

func isArray(arg any) error {
	if _, ok := arg.([]any); !ok {
		return errors.New("want an array")
	}
	return checkPattern(arg)
}

// HasReservedKey reports whether part of a message would be parsed as a matcher. Recording it would let one client
// make the whole file unreadable.
func HasReservedKey(v any) (found bool) {
	ForEachObject(v, func(m map[string]any) {
		for k := range m {
			if strings.HasPrefix(k, "$") {
				found = found || k == "$rest" || k == "$fill" || k == "$form" || slices.Contains(matcherNames(), k)
			}
		}
	})
	return found
}

func isNumber(arg any) error {
	if _, ok := arg.(json.Number); !ok {
		return errors.New("want a number")
	}
	return nil
}
