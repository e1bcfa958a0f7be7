// Package serverconf converts the server.conf of spreed-webrtc to a configuration of Dragoman.
package serverconf

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Options locate the files that server.conf names.
type Options struct {
	Dir      string                            // the old server's working directory, as an absolute path
	ReadText func(name string) (string, error) // reads tokenFile
}

// Result is a converted configuration.
type Result struct {
	YAML     []byte   // contains the old server's secrets
	Dropped  []string // the settings that have no equivalent, each with its line and the reason
	Warnings []string // what the operator must check before the switch
}

// Convert converts the text of a server.conf. Only Result.YAML contains secrets.
func Convert(text string, o Options) (Result, error) {
	all, err := parse(text)
	if err != nil {
		return Result{}, err
	}
	c := &converter{Options: o, all: all}
	node := c.convertNode()
	if c.err != nil {
		return Result{}, c.err
	}
	c.dropUnused()
	if last := all[len(all)-1]; last.value != "" && strings.HasSuffix(text, last.value) {
		c.warn(last.section, last.name, "the file ends without a line break; check that the value is not cut off")
	}
	out := bytes.NewBufferString("# Converted from the server.conf of spreed-webrtc. This file contains secrets.\n")
	e := yaml.NewEncoder(out)
	e.SetIndent(2)
	err = errors.Join(e.Encode(node), e.Close())
	c.YAML = out.Bytes()
	return c.Result, err
}

// converter reads settings, and collects the notes and the first error.
type converter struct {
	Options
	Result
	all settings
	err error
}

// describe prefixes a message with a setting's name and, if the file has the setting, its line.
func (c *converter) describe(section, name, message string) string {
	message = fmt.Sprintf("[%s] %s: %s", section, name, message)
	if s := c.all.find(section, name); s != nil {
		return fmt.Sprintf("line %d: %s", s.line, message)
	}
	return message
}

func (c *converter) fail(section, name, message string) {
	c.err = cmp.Or(c.err, errors.New(c.describe(section, name, message)))
}

func (c *converter) warn(section, name, message string) {
	c.Warnings = append(c.Warnings, c.describe(section, name, message))
}

func (c *converter) drop(section, name, reason string) {
	c.Dropped = append(c.Dropped, c.describe(section, name, reason))
}

// text returns the value of a setting, or "" if the file lacks it.
func (c *converter) text(section, name string) string {
	s := c.all.find(section, name)
	if s == nil {
		return ""
	}
	s.used = true
	value, err := c.all.expand(s)
	if err != nil {
		c.fail(section, name, err.Error())
	}
	if len(value) > 1 && strings.Contains(`"'`, value[:1]) && value[len(value)-1] == value[0] {
		c.warn(section, name, "the quotes are part of the value, as they were for the old server")
	}
	return value
}

func (c *converter) boolean(section, name string, fallback bool) bool {
	switch strings.ToLower(c.text(section, name)) {
	case "t", "true", "y", "yes", "on", "1":
		return true
	case "f", "false", "n", "no", "off", "0":
		return false
	}
	if c.all.find(section, name) != nil {
		c.fail(section, name, fmt.Sprintf("invalid or cut off: write true or false; the old server used %t", fallback))
	}
	return fallback
}

// secret returns a secret without which the old server did not work.
func (c *converter) secret(section, name string) string {
	value := c.text(section, name)
	switch {
	case value == "":
		c.fail(section, name, "missing: the file is cut off, or the old server read a second file (-dc, -oc); join them")
	case strings.Contains(value, "-do-not-keep"), strings.HasSuffix(value, "-default-encryption-block-key"):
		c.warn(section, name, "this is the published sample value, so it protects nothing; changing it invalidates stored logins or contacts")
	}
	return value
}

// path returns a setting as an absolute path, or "" if the file lacks it.
func (c *converter) path(section, name string) string {
	path := c.text(section, name)
	if path == "" {
		return ""
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(c.Dir, path)
	}
	if _, err := os.Stat(path); err != nil {
		c.warn(section, name, err.Error()+"; copy it from the old server, or correct the path")
	}
	return path
}

// reasons explains the settings without an equivalent. Names are in lower case.
var reasons = []struct{ section, names, reason string }{
	{"http", "readtimeout writetimeout", "see http.header_timeout, http.body_timeout and http.idle_timeout"},
	{"https", "readtimeout writetimeout", "see http.header_timeout, http.body_timeout and http.idle_timeout"},
	{"http", "maxfd", "set the limit in the service manager, such as LimitNOFILE"},
	{"http", "pproflisten", "there is no separate listener for profiles"},
	{"https", "minversion", "TLS 1.2 or later is required"},
	{"https", "certificate key", "unused without [https] listen"},
	{"app", "ver", "the URLs of static files have no version"},
	{"app", "stunuris turnuris turnsecret turnusername turnpassword", "media goes through this server; open its media ports, and see media.turn"},
	{"app", "renegotiation", "calls are replaced instead of renegotiated"},
	{"app", "pipelinesenabled", "api/v1/pipelines is not implemented"},
	{"app", "contentsecuritypolicyreportonly", "let a reverse proxy add the header"},
	{"log", "logfile", "the log goes to standard error"},
	{"users", "mode sharedsecret_secret httpheader_header", "unused, because users are disabled or have another mode"},
	{"users", "certificate_key certificate_certificate certificate_verifiedheader certificate_verifiedheadervalue " +
		"certificate_certificateheader certificate_validfordays certificate_organization", "client certificates are neither issued nor verified"},
	{"nats", "channelling_trigger channelling_trigger_subject url establishtimeout client_id", "NATS is not supported; see webhooks"},
	{"nats", "usenats configfromnatssubject configfromnatstimeout", "NATS is not supported; see webhooks"},
	{"turnservice", "turnserviceuri turnserviceaccesstoken turnserviceclientid", "media goes through this server; see media.turn"},
}

// dropUnused lists the settings that the conversion has not read.
func (c *converter) dropUnused() {
	for _, s := range c.all {
		if s.used || c.all.find(s.section, s.name) != s {
			continue
		}
		reason := "unknown setting, which spreed-webrtc 0.29 ignores too"
		for _, r := range reasons {
			if r.section == s.section && slices.Contains(strings.Fields(r.names), strings.ToLower(s.name)) {
				reason = r.reason
			}
		}
		c.drop(s.section, s.name, reason)
	}
}
