package main

import (
	"errors"
	"net/http"
	"strings"

	"dragoman/cmd/ctl"
)

// explainError formats an error for the command line. It replaces the admin API's HTTP-oriented messages with
// advice on flags and variables.
func explainError(err error) string {
	text := err.Error()
	if _, target := errors.AsType[targetError](err); target {
		return text
	}
	if _, interrupted := errors.AsType[*ctl.Interrupted](err); interrupted {
		return text + "\nthe node may have made the change, or may still make it: check the result before you repeat the command"
	}
	if u, unreachable := errors.AsType[*ctl.Unreachable](err); unreachable {
		if u.Connected {
			return text + "\nnothing was changed; check the node's log and the load of its host"
		}
		return text + "\nstart one with \"dragoman serve\", or set the address of its admin listener with --config, --url or DRAGOMAN_ADMIN_URL"
	}
	r, refused := errors.AsType[*ctl.Refusal](err)
	if !refused {
		return text
	}
	text = escapeControl(text, "") // the text may contain participants' names
	switch {
	case r.Status == http.StatusUnauthorized && strings.Contains(text, "needs a key"):
		return "the admin API needs a key: pass the node's configuration with --config, or a key with --key-file or DRAGOMAN_ADMIN_KEY.\n" +
			"\"config init\" writes one into admin.key, next to the configuration; \"dragoman token admin\" generates another.\n" +
			"On an installed site, run the command as root, who can read " + installedConfig + " and the key"
	case r.Status == http.StatusUnauthorized:
		return "the node rejected the key from --key-file, DRAGOMAN_ADMIN_KEY or the configuration: it must be one of admin.keys in the node's configuration.\n" +
			"If you have just changed admin.keys, the old key is valid until you send SIGHUP to the node (systemctl reload dragoman)"
	case r.Status == http.StatusForbidden && strings.Contains(text, "read-only"):
		return text + ": use a key without read_only"
	case r.Status == http.StatusForbidden && strings.Contains(text, "localhost only"):
		return "the node has no admin.keys and accepts only local requests: run the command on its host, with --url http://localhost:PORT"
	}
	return text
}
