package serve

import (
	"testing"

	"dragoman/bridge/persist"
	"dragoman/e2e/testkit/vacant"
)

// The original has recorded no public URL, like version 0.4.0.
func TestHeldMailIsReleasedAtItsSite(t *testing.T) {
	t.Parallel()
	c, addr := free(), vacant.Addr(t)
	c.DataDir = t.TempDir()
	s := start(t, c)
	mail := persist.QueuedMail{ID: "1", Mail: persist.Mail{Text: "Join at http://" + addr + "/lobby/board"}}
	noError(t, s.db.Mails().Put(t.Context(), "", 0, []persist.QueuedMail{mail}, 1))
	noError(t, s.db.HoldQueues(t.Context()))
	noError(t, s.Close())
	c.HTTP.Listen, c.HTTP.PublicURL = addr, "http://"+addr
	s = start(t, c)
	wait(t, "the release", func() bool { return s.db.held.Load() == 0 })
}
