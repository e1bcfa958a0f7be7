package crowdtest

import (
	"testing"

	"dragoman/bridge"
)

// Chat benchmarks a public message from a participant of another dialect to 200 clients.
func Chat(b *testing.B, open func(tb testing.TB) Clients) {
	const clients, text = 200, "a message for all clients"
	c := &crowd{Clients: open(b), notified: make(chan struct{}, 1<<22)}
	c.Changed = text
	defer c.close()
	c.fill(b, clients)
	sender, err := c.Host.Join(b.Context(), bridge.JoinRequest{Room: c.Room, Name: "Sender", Dialect: "other", Kind: bridge.Service})
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	done := MeasureCPU(b)
	for b.Loop() {
		if err := sender.Do(b.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: text}); err != nil {
			b.Fatal(err)
		}
		if _, err := sender.Drain(b.Context()); err != nil {
			b.Fatal(err)
		}
		c.wait(clients - 1) // the first client does not count
	}
	done()
}
