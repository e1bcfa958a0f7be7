//go:build long && !race

package nkmedia_test

import "testing"

func TestEightHundredSubscribers(t *testing.T) { checkSubscribers(t, 800) }
