// Package transcript reads, writes, validates and matches transcripts. A transcript is a file that lists the
// messages that clients send to a server and the responses they expect. Each file tests one behaviour. The same
// file runs against an in-memory dialect on virtual time, a server over the network, or an original legacy server.
// Package record creates transcripts, and dragoman/e2e/transcript/replay plays them.
//
// A transcript is in JSON Lines format. The first line is the header, and every other line is a step:
//
//	{"transcript":1,"dialect":"ahoy","title":"a client joins","needs":[]}
//	{"who":"ann","do":"dial","path":"/","subprotocols":["conference-protocol"]}
//	{"who":"ann","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"r","transactionID":"1"}}
//	{"who":"ann","dir":"<","msg":{"status":200,"memberID":{"$cap":"ann_id"},"$rest":true}}
//
// docs/reference/transcript-format.md has all steps, matchers and variables.
package transcript
