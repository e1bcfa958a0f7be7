package config

import (
	"math"
	"strings"
	"testing"
)

func TestTraces(t *testing.T) {
	for want, change := range map[string]func(*Traces){
		"traces.endpoint: is not a URL like": func(c *Traces) { c.Endpoint = "s3cret:4317" },
		"traces.endpoint: has a user":        func(c *Traces) { c.Endpoint = "http://u:s3cret@127.0.0.1" },
		"traces.authorization: must be":      func(c *Traces) { c.Authorization = "Bearer\ns3cret" },
		"traces.sample_ratio: 50":            func(c *Traces) { c.SampleRatio = 50 },
		"traces.sample_ratio: NaN":           func(c *Traces) { c.SampleRatio = math.NaN() },
		"traces.queue: 0":                    func(c *Traces) { c.Queue = 0 },
	} {
		c := Default()
		c.Traces.Endpoint = "http://127.0.0.1:4318"
		change(&c.Traces)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
