// Package doctor checks whether a node with a given configuration works on this host. Each check has its own file.
package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"dragoman/bridge"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

// A Finding is one result of a check.
type Finding struct {
	What   string `json:"what"`
	Grade  string `json:"grade"` // ok, warn, fail
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// checks returns the checks in the order in which they run. checkNode is early, because others use its result.
func checks() []func(context.Context, *checkup) []Finding {
	return []func(context.Context, *checkup) []Finding{
		checkUser, checkNode, checkPending, checkReadable, checkPorts, checkAddresses, checkCertificate, checkClients, checkSecrets, checkSandbox,
		checkProxy, checkClock, checkSystem, checkStop, checkData, checkTranscriptDir, checkDisk, checkStore, checkHeld, checkUserFiles,
		checkDependencies, checkCluster, checkLiveKit, checkLogins, checkLiveKitKeys, checkMeetings, checkMail, checkRecorder, checkStreaming,
		checkSIP, checkSIPAddress, checkRegistrars, checkWebhooks, checkApplicationScope, checkLobbyUsers, checkRoomCreation, checkKeptRooms,
	}
}

// Options holds the parameters of Run.
type Options struct {
	// Load reads the configuration from the file in the flag "config", the other Flags and the environment.
	Load  func() (*config.Loaded, error)
	Flags *pflag.FlagSet
	// IsService reports that dragoman.service runs a node with this configuration.
	IsService bool
	// User is the name or ID of the user that runs the node. It may be empty.
	User string
	// AdminKey is a key of the running node's admin API. It may be empty.
	AdminKey bridge.Secret
	// MailTo is the recipient of a test mail. If it is empty, none is sent.
	MailTo string
}

// Run runs all checks and returns their findings in order. An error means that the configuration is invalid. Run
// permanently gives the process the node's user and, if a systemd unit runs the node, its environment.
func Run(ctx context.Context, o Options) ([]Finding, error) {
	_, err := os.Stat("/run/systemd/system")
	c := &checkup{now: time.Now(), systemd: err == nil, kernel: "/proc/sys", notifies: unitNotifies("/"), namedUser: o.User != "", mailTo: o.MailTo}
	if o.IsService {
		c.unit = loadUnit("/")
	}
	found, err := c.unit.apply(o.Flags)
	if err != nil {
		return nil, fmt.Errorf("cannot apply dragoman.service: %w", err)
	}
	loaded, err := o.Load()
	if err != nil {
		return nil, err
	}
	c.cfg, c.files, c.inlineSecret = loaded.Config, loaded.Files(), loaded.HasInlineSecret()
	c.adminKey = cmp.Or(o.AdminKey, FindAdminKey(c.cfg.Admin.Keys, c.files[""])) // only root may be able to read it
	found = append(found, checkNginx(ctx, c)...)
	if err := switchUser(o.User, c.unit, c.cfg.DataDir); err != nil {
		return nil, err
	}
	if loaded, err = o.Load(); err == nil { // the node's user may be unable to read the files
		c.raw, err = serve.RawListeners(loaded.Config)
		err = loaded.Explain(err)
	}
	if err != nil {
		return explainLoadFailure(ctx, c, err)
	}
	found = slices.Insert(found, 0, Finding{"configuration", "ok", c.describeSource() + " is valid", ""})
	for _, w := range loaded.Warnings {
		found = append(found, Finding{cmp.Or(w.Path, "configuration"), "warn", w.Text, ""})
	}
	for _, check := range checks() {
		found = append(found, check(ctx, c)...)
		c.failed = hasFailure(found)
	}
	for i, f := range found {
		found[i].Text = strings.Join(strings.Fields(f.Text), " ") // errors of libraries have several lines
	}
	return found, nil
}

// describeSource names the configuration, which may be another than that of the installed node.
func (c *checkup) describeSource() string {
	if c.cfg.Dev {
		return cmp.Or(c.files[""], "the default configuration of development mode")
	}
	return cmp.Or(c.files[""], "the configuration from variables and flags")
}

func hasFailure(found []Finding) bool {
	return slices.ContainsFunc(found, func(f Finding) bool { return f.Grade == "fail" })
}

// explainLoadFailure returns the permissions that keep the node from loading its configuration, or else the error.
func explainLoadFailure(ctx context.Context, c *checkup, err error) ([]Finding, error) {
	found := slices.Concat(checkUser(ctx, c), checkReadable(ctx, c), checkData(ctx, c))
	if !hasFailure(found) {
		return nil, err
	}
	text := "the node cannot start as user " + userName() + ": " + strings.Join(strings.Fields(err.Error()), " ")
	return append(found, Finding{"start-up", "fail", text, "fix the failures above, and run the doctor again for the remaining checks"}), nil
}

// checkup is the input of the checks.
type checkup struct {
	cfg          config.Config
	raw          map[string]string // plain TCP listen addresses, by key
	running      bool              // a node with this configuration is running
	now          time.Time
	systemd      bool                                                     // the host runs systemd
	notifies     bool                                                     // the node's unit has Type=notify
	admin        string                                                   // base URL of the admin listener
	files        map[string]string                                        // files that the configuration refers to, by key; "" is the configuration file
	inlineSecret bool                                                     // the configuration file contains a secret
	kernel       string                                                   // directory of the kernel's settings, normally /proc/sys
	unit         unit                                                     // the systemd unit that runs this configuration; nil if there is none
	namedUser    bool                                                     // the operator has named the node's user
	adminKey     bridge.Secret                                            // empty if none was found
	mailTo       string                                                   // see Options
	storeNodes   []string                                                 // the running nodes that the database lists
	storeErr     error                                                    // the result of serve.PingStore
	failed       bool                                                     // an earlier check has failed
	lookup       func(ctx context.Context, host string) ([]string, error) // nil selects the system's resolver
	roots        *x509.CertPool                                           // nil selects the system's CAs
}

// publicEndpoints describes how clients reach the shared listener.
func (c *checkup) publicEndpoints() dialects.PublicEndpoints {
	o := dialects.PublicEndpoints{TLS: c.cfg.TLS.Mode != "off", Bound: func() (shared, own string) { return c.cfg.HTTP.Listen, "" }}
	if u, err := url.Parse(c.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

// dialectEnabled reports whether a dialect is enabled.
func (c *checkup) dialectEnabled(dialect string) bool {
	return slices.ContainsFunc(c.cfg.Dialects, func(d config.Dialect) bool { return d.Name == dialect && d.Enabled })
}

// errorCause returns the text of the error that a bridge.Error wraps, rather than its message for clients.
func errorCause(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); ok && e.Err != nil {
		return e.Err.Error()
	}
	return err.Error()
}

// request sends a request without a body, through the environment's HTTP proxy. The response's body is closed.
func request(ctx context.Context, method, to string) (http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, http.NoBody)
	if err != nil {
		return http.Response{}, err
	}
	answer, err := (&http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return http.Response{}, err
	}
	answer.Body.Close()
	return *answer, nil
}
