// Package wire defines the JSON documents of the Spreed WebRTC channeling protocol, which clients and servers
// exchange over the WebSocket and over data channels. It only encodes and decodes, and has no session state.
//
// A client wraps each document in an object that repeats its type (PROTOCOL.md 3.1). A server wraps each document
// in an envelope (PROTOCOL.md 3.2):
//
//	{"Type":"Bye","Bye":{"To":"I2","Type":"Bye","Bye":{}},"Iid":"7"}
//	{"Data":{"To":"I2","Type":"Bye","Bye":{}},"From":"I1","To":"I2","A":"…"}
package wire
