package main

import (
	"errors"

	"github.com/spf13/cobra"

	"dragoman/bridge/store"
)

// writeRestoreReport prints what a restore has kept revoked, and what the operator has to check.
func writeRestoreReport(c *cobra.Command, r store.RestoreReport) {
	for _, kept := range r.Kept {
		if kept.Room != "" {
			kept.What += " in room " + string(kept.Room)
		}
		c.Println("still revoked:", escapeControl(kept.What, ""))
	}
	if r.KeptOthers > 0 {
		c.Printf("still revoked: further tokens, sign-ins or links: %d\n", r.KeptOthers)
	}
	for _, room := range r.Rooms {
		c.Println("deleted room is back, with its credentials:", escapeControl(string(room), ""))
	}
	for _, user := range r.Erased {
		c.PrintErrf("warning: the data of the erased user %s is back; run \"dragoman store erase-user\" again\n", escapeControl(string(user), ""))
	}
	for _, rec := range r.Recordings {
		if rec.Location != "" {
			rec.Location = ": " + rec.Location
		}
		c.PrintErrf("warning: recording %s of room %s is no longer listed, but its files remain%s\n", rec.ID, escapeControl(string(rec.Room), ""), escapeControl(rec.Location, ""))
	}
	if notice := describeUnkept(r); notice != "" {
		c.PrintErrln(notice)
	}
}

// describeUnkept returns the reason why revocations may be missing after a restore, or "".
func describeUnkept(r store.RestoreReport) string {
	const advice = "; if access was revoked after the backup, revoke it again"
	switch {
	case errors.Is(r.Unread, store.ErrNothingReplaced), errors.Is(r.Unread, store.ErrOtherSite):
		return "note: " + r.Unread.Error() + advice
	case errors.Is(r.Unread, store.ErrWrongKey):
		return "warning: could not read the replaced store, because it has another key" + advice
	case r.Unread != nil:
		return "warning: could not read the replaced store: " + r.Unread.Error() + advice
	case r.Damaged > 0:
		return "warning: could not decrypt some values of the replaced store" + advice
	case r.Unordered:
		return "note: the replaced store is not known to be a later state of the backup, so only its proven revocations were kept"
	}
	return ""
}
