package main

import (
	"errors"
	"net/http"
	"strings"

	"dragoman/cmd/ctl"
)

// told is an error in the words of the command line: what a node says of HTTP means nothing
// to who has typed a command.
func told(err error) string {
	text := err.Error()
	if _, nobody := errors.AsType[*ctl.Unreachable](err); nobody {
		return text + "\nstart one with \"dragoman serve\", or say where its admin listener is: --url or DRAGOMAN_ADMIN_URL"
	}
	r, refused := errors.AsType[*ctl.Refusal](err)
	if !refused {
		return text
	}
	text = visible(text, "") // it may name people
	switch {
	case r.Status == http.StatusUnauthorized && strings.Contains(text, "needs a key"):
		return "the node needs a key: set DRAGOMAN_ADMIN_KEY, or name a file with it by --key-file. \"dragoman token admin\" makes one"
	case r.Status == http.StatusUnauthorized:
		return "the node does not know the key in DRAGOMAN_ADMIN_KEY, or in the file of --key-file: it has to be one of admin.keys in its configuration"
	case r.Status == http.StatusForbidden && strings.Contains(text, "only look"):
		return text + ": take one that is not read_only"
	case r.Status == http.StatusForbidden && strings.Contains(text, "localhost only"):
		return "the node has no admin.keys, and answers to its own machine only: ask it there, by --url http://localhost:PORT"
	}
	return text
}
