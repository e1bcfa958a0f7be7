package config

import (
	"strings"
	"testing"
)

func TestLoadIsChecked(t *testing.T) {
	for want, change := range map[string]func(*Capacity){
		"load.bandwidth_mbit": func(l *Capacity) { l.BandwidthMbit = -1 },
		"0.75":                func(l *Capacity) { l.Busy = 75 },
		"load.full":           func(l *Capacity) { l.Full = 0 },
		"greater":             func(l *Capacity) { l.Full = 0.5 },
		"load.node_url":       func(l *Capacity) { l.NodeURL = "https://user:password@node1.example.org" },
		"128 bytes":           func(l *Capacity) { l.NodeURL = "https://" + strings.Repeat("a", 128) },
	} {
		c := Default()
		change(&c.Load)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}
