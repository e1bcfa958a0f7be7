// Package browser runs real headless browsers for tests: one process per browser type, with one tab per
// participant. Each tab has its own profile, fake devices and permission to use them.
package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Browser is a running browser.
type Browser struct {
	console
	open  func(ctx context.Context, c *console) (driver, error) // opens a tab
	close func()
	pid   int // of its first process
}

// driver controls one tab.
type driver interface {
	navigate(ctx context.Context, url string) error
	// eval returns the JSON value of an expression, which may be a promise.
	eval(ctx context.Context, expression string) ([]byte, error)
	picture(ctx context.Context) ([]byte, error)
	close()
}

// Close stops the browser and removes its profiles.
func (b *Browser) Close() { b.close() }

// findProgram returns the path of the first of the programs that is installed, or an error that names the missing
// package.
func findProgram(pkg string, names ...string) (string, error) {
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is missing: apt-get install %s", pkg, pkg)
}

// Tab is a browser page with its own profile.
type Tab struct {
	console
	driver
	name    string
	browser *Browser
}

// Tab opens an empty page. name is used in the files that Save writes. The caller must close the tab.
func (b *Browser) Tab(ctx context.Context, name string) (*Tab, error) {
	t := &Tab{name: name, browser: b}
	var err error
	if t.driver, err = b.open(ctx, &t.console); err != nil {
		return nil, fmt.Errorf("open a tab for %s: %w", name, err)
	}
	return t, nil
}

// Close closes the tab and removes its profile.
func (t *Tab) Close() { t.close() }

// Open navigates to a URL and waits until the page has loaded.
func (t *Tab) Open(ctx context.Context, url string) error { return t.navigate(ctx, url) }

// Eval evaluates an expression, which may be a promise, and decodes its value.
func Eval[T any](ctx context.Context, t *Tab, expression string) (T, error) {
	var value T
	text, err := t.eval(ctx, expression)
	if err != nil || len(text) == 0 {
		return value, err
	}
	return value, json.Unmarshal(text, &value)
}

// Wait waits until an expression is true.
func (t *Tab) Wait(ctx context.Context, expression string) error {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		ok, err := Eval[bool](ctx, t, "!!("+expression+")")
		if err == nil && ok {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", expression, errors.Join(ctx.Err(), err))
		}
	}
}

// Save writes a screenshot and the console log to a directory. when becomes part of the file names.
func (t *Tab) Save(ctx context.Context, dir, when string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	said := t.Console()
	if more := t.browser.Console(); more != "" {
		said += "\n\nthe browser:\n" + more
	}
	err := os.WriteFile(filepath.Join(dir, t.name+"-"+when+".log"), []byte(said), 0o600)
	picture, shot := t.picture(ctx)
	if shot != nil {
		return errors.Join(err, shot)
	}
	return errors.Join(err, os.WriteFile(filepath.Join(dir, t.name+"-"+when+".png"), picture, 0o600))
}

// console stores the latest log lines and all uncaught page errors.
type console struct {
	mu     sync.Mutex
	lines  []string
	thrown []string
}

const maxConsole = 2000 // lines

func (c *console) linef(format string, args ...any) {
	line := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.lines) == maxConsole {
		c.lines = c.lines[1:]
	}
	c.lines = append(c.lines, line)
}

// throw records an uncaught page error.
func (c *console) throw(text string) {
	c.linef("exception: %s", text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.thrown = append(c.thrown, text)
}

// Thrown returns the page's uncaught errors.
func (c *console) Thrown() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.thrown)
}

// Console returns the log. For a Chromium tab it includes the WebSocket frames.
func (c *console) Console() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.lines, "\n")
}
