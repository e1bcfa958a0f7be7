package main

import "testing"

func TestDescribeLink(t *testing.T) {
	for want, got := range map[string]string{
		"":                    describeLink("sending", 0, 0),
		"sending: 2.0 % loss": describeLink("sending", 0.02, 0),
		"sending: 0.0 % loss, limited to 640 kbit/s": describeLink("sending", 0, 640_000),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
