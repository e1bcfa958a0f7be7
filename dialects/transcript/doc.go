// Package transcript reads, writes, validates and matches transcripts. A transcript is a file that lists the
// messages that clients send to a server and the responses they expect. Each file tests one behaviour. The same
// file runs against an in-memory dialect on virtual time, a server over the network, or an original legacy server.
// Package record creates transcripts, and dragoman/e2e/transcript/replay plays them.
//
// A transcript is in JSON Lines format. The first line is the header and every other line is a step. Blank lines
// are allowed. Any step may have a "note" for the reader and "t", the time in milliseconds at which it was
// recorded. Steps run in order, and the order of received frames is checked per connection. "who" names the
// client.
//
//	{"transcript":1,"dialect":"ahoy","title":"a moderator locks the room","needs":[]}
//	{"who":"mod","do":"dial","path":"/","subprotocols":["conference-protocol"]}
//	{"who":"mod","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"r","transactionID":"1"}}
//	{"who":"mod","dir":"<","msg":{"status":200,"memberID":{"$cap":"mod"},"$rest":true}}
//
// # Steps
//
// A step is selected by "do", or by "dir" for frames.
//
//	dial     Open a WebSocket with path, query, host, headers and subprotocols. "protocol" is the subprotocol
//	         that the server must choose (default: any offered one). "expect":{"status":403} expects a refusal.
//	         "transport":"tcp" opens a plain TCP connection instead; see replay.Options.
//	         With "encoding":"livekit" the client negotiates media by itself, and its steps expect the messages of
//	         an lkview.View instead of frames. Requires a world that is a replay.Negotiator.
//	close    Close with a close frame ("code", default 1000), or drop the connection if "abrupt" is set.
//	closed   Expect the server to close "within" a timeout (default 5s), with "code" and "reason" if given.
//	         Code 1006 means without a close frame.
//	dir ">"  Send "msg" as JSON, "text" as a text frame or "binary" (base64) as a binary frame, "repeat" times.
//	dir "<"  Expect the next frame to match "msg", "text" or "binary" "within" a timeout (default 5s).
//	         "any_order":[…] expects several frames in any order. A "free" frame may arrive at any position.
//	nothing  Expect no frame and no close "for" a duration (default 1s).
//	ignore   Ignore all further frames. With "msg", ignore only matching frames that no step expects.
//	answer   From now on, reply with "msg" to every frame that matches "to".
//	fresh    Declare the variable "as" with a value that is unique to each run and resembles "like".
//	let      Declare the variable "as" with the value "like", unless another is supplied at replay.
//	secret   Declare the variable "as" for a value that is not stored in the file and is supplied at replay.
//	token    Declare the variable "as" for a newly signed access token with the claims "msg".
//	stall    Stop reading, and so stop answering pings, like a stuck or half-open client.
//	http     Send a request with method, path, query, host, headers and "body" (JSON), "text" or "binary"
//	         (base64). "expect":{"status","headers","body","text"} checks the response. The "body" of a binary
//	         response is the message that a codec decodes from it, or else {"sha256":"…"}. With
//	         "reduced", "body" has only the fields of a RoomService response that lkview.Response selects.
//	wait     Wait "for" a duration.
//	media    Control or check the client's real media: publish, hears, sees, silent, hangs_up.
//	         Requires "needs":["media"] and a world that is a replay.Stage.
//	         A LiveKit client has "publish" (audio, video or nothing) with the ID "track", and "receives" with a sid.
//	node     Control a cluster node: cut, heal, stop, drain.
//	         Requires "needs":["nodes"] and a world that is a replay.Cluster.
//	incomplete
//	         The script cannot be played, for the reason in "note".
//
// In a world that is a replay.Coder, every "msg" is a binary frame in that world's encoding. "encoding" sets the
// encoding of a single message, for example "ber".
//
// These are the rules of replay.Play. replay.Try, and so the replay command, waits 15s instead of 5s, and tolerates
// additional fields and frames unless it is strict.
//
// Frames that no step has consumed cause a failure at close, at closed and at the end of the script, unless they
// are ignored.
//
// # Meetings
//
// If the header's dialect is "meeting", each dial step names its own "dialect", and "resumes" names an earlier client
// with the same devices. Steps expect the messages of a quirks.View, in any order. A message with "channel" is sent
// on the data channel of that peer connection. "hears", "sees" and "silent" check media by its sender. The header's
// "room" and "credentials" are the needs; see Room and Credential.
//
// # Matchers
//
// A matcher is an object whose keys all start with $. If it has several keys, all must match.
//
//	{"$any":true}                     present, with any value
//	{"$absent":true}                  not present
//	{"$maybe":…}                      not present, or matching the pattern
//	{"$cap":"x"} {"$ref":"x"}         capture as the variable x; equal to x
//	{"$above":["x"]} {"$below":["x"]} a string that sorts after, or before, the variables
//	{"$re":"[0-9a-f]{64}"}            the whole string matches (RE2); named groups are captured
//	{"$num":[0,5]}                    a number in the range; null means unbounded
//	{"$time":"5s"}                    a time this close to now: RFC 3339, or Unix seconds or milliseconds
//	{"$json":{…}}                     a string that contains matching JSON
//	{"$sdp":{"audio":"recvonly"}}     SDP with these properties; see Meaning
//	{"$notice":"notice.move.back"}    a server's text, unless it is a notice of another kind; see NoticeKind and RecordedKind
//	{"$votes":3}                      a poll's result whose counts have this sum
//	{"$unordered":[…]}                an array in any order; "$rest":true allows additional items
//	"$rest":true                      in an object: allows additional fields
//
// # Variables and generated values
//
// In any sent or expected string, and in paths and headers, ${x} expands to the variable x. Write $${ for a
// literal ${. ${path:x} is x escaped as a path segment, and ${base64:x:y} is the base64 encoding of x and y joined
// by a colon. ${k3k_room:x} and ${k3k_invite:x} are k3k's UUIDs for the room named x. A sent message may also contain:
//
//	{"$ref":"x"}                      the value of the variable x
//	{"$fill":100000}                  a string of that many bytes
//	{"$json":{…}}                     a value encoded as a JSON string
//	{"$sdp":{"type":"answer"}}        generated SDP; see Wish
//	{"$form":{…}}                     the fields as a URL-encoded form
package transcript
