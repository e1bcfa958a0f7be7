package sip

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"strings"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
)

const maxBodyDepth = 3 // of nested multipart bodies

var errUnsupportedBody = errors.New("unsupported body type")

// sdpOf returns the SDP of a message, or "". A body without a type counts as SDP.
func sdpOf(m sip.Message) bridge.SDP {
	if contentType(m) == "" {
		return bridge.SDP(m.Body())
	}
	sdp, _ := parseBody(m) // empty after an error
	return sdp
}

// parseBody returns the SDP of a message, or "" if it has none (RFC 5621). Its errors may quote the body.
func parseBody(m sip.Message) (bridge.SDP, error) {
	if len(m.Body()) == 0 {
		return "", nil
	}
	return parsePart(headerValue(m, "Content-Type", "c"), headerValue(m, "Content-Disposition"), m.Body(), 0)
}

// parsePart ignores an unknown part of a multipart body unless it is marked as required, because gateways omit the mark
// "optional".
func parsePart(mediaType, disposition string, body []byte, depth int) (bridge.SDP, error) {
	kind, params, _ := mime.ParseMediaType(mediaType) // empty if invalid
	use, options, _ := mime.ParseMediaType(disposition)
	switch handling := strings.ToLower(options["handling"]); {
	case kind == typeSDP && depth == 0:
		return bridge.SDP(body), nil
	case kind == typeSDP && cmp.Or(use, "session") == "session":
		return bridge.SDP(bytes.TrimSpace(body)) + "\r\n", nil // the boundary may have taken the last line break
	case strings.HasPrefix(kind, "multipart/") && depth < maxBodyDepth:
		return parseMultipart(multipart.NewReader(bytes.NewReader(body), params["boundary"]), depth+1)
	case handling == "required" || depth == 0 && handling != "optional":
		return "", errUnsupportedBody
	}
	return "", nil
}

func parseMultipart(parts *multipart.Reader, depth int) (first bridge.SDP, _ error) {
	for {
		part, err := parts.NextPart()
		if err == io.EOF { //nolint:errorlint // a wrapped io.EOF means that the last boundary is missing
			return first, nil
		}
		if err != nil {
			return "", err
		}
		body, err := io.ReadAll(part)
		if err != nil {
			return "", err
		}
		sdp, err := parsePart(part.Header.Get("Content-Type"), part.Header.Get("Content-Disposition"), body, depth)
		if err != nil {
			return "", err
		}
		first = cmp.Or(first, sdp)
	}
}
