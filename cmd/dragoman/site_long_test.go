//go:build long

package main

import "testing"

func TestEveryAdminCommandReachesOnlyItsSite(t *testing.T) { checkSiteTable(t, 1) }
