// Package deps selects the dependencies of the packages below bridge/schedule.
package deps

import (
	"dragoman/bridge/schedule/mailed"
	"dragoman/dialects"
)

// Of returns the part of a dialect's environment that scheduling uses.
func Of(e dialects.Env) mailed.Env {
	return mailed.Env{
		Store: e.Store, Host: e.Host, IDs: e.IDs, Revocations: e.Revocations, Mail: e.Mail, Log: e.Log,
		Telephone: e.Telephone, CalendarDomain: e.CalendarDomain,
	}
}
