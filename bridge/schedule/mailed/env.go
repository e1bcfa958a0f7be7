package mailed

import (
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// Keys derives keys from the cluster's secret.
type Keys interface {
	Key(use string) []byte
}

// Env holds the dependencies of the packages below schedule.
type Env struct {
	Store       persist.Store
	Host        bridge.Host
	IDs         Keys
	Revocations *gate.Revocations // may be nil
	Mail        persist.Mailer    // may be nil
	Catalog     *catalog.Catalog  // may be nil
	Log         *slog.Logger
	Telephone   string // the number that callers dial; may be empty
	// CalendarDomain ends the calendar UIDs of the meetings that asn has scheduled. It may be empty.
	CalendarDomain string
}

// Links checks and revokes the invites of stored rooms.
type Links struct{ env Env }

// New returns the Links of a store.
func New(env Env) Links { return Links{env} }
