package replay

import (
	"slices"
	"testing"
)

func TestOnlyLostConsentIsNotRequired(t *testing.T) {
	const in, out, group, back, answer = noticeIncluded, noticeExcluded, noticeUnrecordedGroup, noticeReturn, ""
	for name, c := range map[string]struct {
		kinds []string
		want  []int
	}{
		"0.7.0":                  {[]string{in, out, group, out, back}, []int{1, 3}},
		"0.7.0, recorded group":  {[]string{in, out, out, out, back}, []int{1, 3}},
		"objection":              {[]string{in, answer, out, group, out, back}, nil},
		"no answer":              {[]string{out, group, out, back}, nil},
		"later recording":        {[]string{in, group, out, back}, nil},
		"recorded group":         {[]string{in, out, in, back}, nil},
		"objection in the group": {[]string{in, group, answer, out, back}, nil},
	} {
		var steps []consentStep
		for i, kind := range c.kinds {
			steps = append(steps, consentStep{index: i, kind: kind})
		}
		if got := findLostConsent(steps); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
