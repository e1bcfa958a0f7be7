// Package nginx reads the configuration of the installed nginx, to find out whether its port 443 can carry media, and
// whether it logs Dragoman's URLs.
package nginx

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Config describes an nginx configuration.
type Config struct {
	Listeners []Listener
	HasStream bool // the stream module is built in or loaded
	Shares    bool // Dragoman's stream file is installed
	// LogsURLs has the copies of Dragoman's site file that set no format for access_log, and so get one with the URL.
	LogsURLs []string
}

// Listener is a listen directive for TCP.
type Listener struct {
	Place      string // FILE:LINE
	Block      string // http, stream or mail
	Host, Port string // the wildcard is 0.0.0.0 or ::
}

// Read returns the configuration with which the nginx in PATH would start. Without one, the error is exec.ErrNotFound.
func Read(ctx context.Context) (*Config, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "nginx", "-V", "-T")
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	dump, err := cmd.Output()
	if err != nil {
		if _, reason, found := strings.Cut(stderr.String(), "[emerg] "); found {
			reason, _, _ = strings.Cut(reason, "\n")
			err = errors.New(reason)
		}
		return nil, fmt.Errorf(`"nginx -T" failed: %w`, err)
	}
	c := parseDump(string(dump))
	c.HasStream = c.HasStream || slices.Contains(strings.Fields(stderr.String()), "--with-stream")
	return c, nil
}

// ListPlaces returns the places of the listeners on a port.
func (c *Config) ListPlaces(port string) (places []string) {
	for _, l := range c.Listeners {
		if l.Port == port && !slices.Contains(places, l.Place) {
			places = append(places, l.Place)
		}
	}
	return places
}

// A Conflict is a site whose port the stream block binds too. "nginx -t" accepts it, but nginx cannot reload or start.
type Conflict struct{ Site, Stream Listener }

// FindConflicts returns one conflict for each such listen directive.
func (c *Config) FindConflicts() (found []Conflict) {
	for _, site := range c.Listeners {
		i := slices.IndexFunc(c.Listeners, func(l Listener) bool { return l.Block == "stream" && l.overlaps(site) })
		if site.Block != "http" || i < 0 {
			continue
		}
		if conflict := (Conflict{site, c.Listeners[i]}); !slices.Contains(found, conflict) {
			found = append(found, conflict)
		}
	}
	return found
}

func (l Listener) overlaps(o Listener) bool {
	sameFamily := strings.Contains(l.Host, ":") == strings.Contains(o.Host, ":")
	hasWildcard := net.ParseIP(l.Host).IsUnspecified() || net.ParseIP(o.Host).IsUnspecified()
	return l.Port == o.Port && sameFamily && (hasWildcard || l.Host == o.Host)
}
