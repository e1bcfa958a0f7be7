package link

import (
	"crypto/x509"
	"testing"
	"time"
)

// The CA's renewal can be overdue first, although a short-lived certificate expires before it.
func TestDeadlinesOfChain(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2030, 1, n, 0, 0, 0, 0, time.UTC) }
	leaf, ca := &x509.Certificate{NotBefore: day(10), NotAfter: day(18)}, &x509.Certificate{NotBefore: day(-3650), NotAfter: day(25)}
	if got, want := DeadlinesOf(leaf), (Deadlines{Renewal: day(16), Expiry: day(18)}); got != want {
		t.Errorf("the certificate: got %v, want %v", got, want)
	}
	if got, want := DeadlinesOf(leaf, ca), (Deadlines{Renewal: day(11), Expiry: day(18)}); got != want {
		t.Errorf("the chain: got %v, want %v", got, want)
	}
}
