package serve

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"
)

// Ports holds the addresses that a running server has bound, with port 0 resolved.
type Ports struct {
	HTTP     string            `json:"http"` // address of the shared listener
	Scheme   string            `json:"scheme"`
	Admin    string            `json:"admin"`
	UDP      string            `json:"media_udp"`
	TCP      string            `json:"media_tcp,omitempty"`
	TURN     *TURNPorts        `json:"turn,omitempty"`
	Dialects map[string]string `json:"dialects"`         // the dialects' own listeners, by dialect
	Raw      map[string]string `json:"raw,omitempty"`    // listeners for plain TCP, by dialect
	Agent    string            `json:"agent,omitempty"`  // for HAProxy's agent-check
	Gossip   string            `json:"gossip,omitempty"` // as advertised to other nodes; empty without a cluster
	Link     string            `json:"link,omitempty"`
	SIP      string            `json:"sip,omitempty"` // UDP and TCP
	SIPTLS   string            `json:"sip_tls,omitempty"`
	PID      int               `json:"pid"`
}

// TURNPorts holds the addresses of the TURN server. A disabled transport is empty.
type TURNPorts struct {
	UDP string `json:"udp,omitempty"`
	TCP string `json:"tcp,omitempty"`
	TLS string `json:"tls,omitempty"`
}

// boundPorts collects the addresses that the services bind.
type boundPorts struct {
	mu    sync.Mutex
	ports Ports
}

func (b *boundPorts) update(change func(*Ports)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.ports)
}

func (b *boundPorts) get() Ports {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.ports
	p.Dialects, p.Raw = map[string]string{}, maps.Clone(p.Raw)
	maps.Copy(p.Dialects, b.ports.Dialects)
	if p.TURN != nil {
		p.TURN = new(*p.TURN)
	}
	return p
}

// Ports returns the addresses that a started server has bound.
func (s *Server) Ports() Ports {
	p := s.ports.get()
	p.PID, p.Scheme = os.Getpid(), "https"
	if s.cfg.TLS.Mode == "off" {
		p.Scheme = "http"
	}
	return p
}

// WriteFile writes the ports as JSON. It replaces the file atomically, so that a reader never sees a partial file.
func (p Ports) WriteFile(name string) error {
	data, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".ports-*")
	if err != nil {
		return fmt.Errorf("cannot write the ports file: %w", err)
	}
	defer func() { _ = os.Remove(f.Name()) }() // already renamed on success
	_, err = f.Write(append(data, '\n'))
	if err == nil {
		err = f.Chmod(0o644)
	}
	if closing := f.Close(); err == nil {
		err = closing
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return fmt.Errorf("cannot write the ports file: %w", err)
	}
	return nil
}
