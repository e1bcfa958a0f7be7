// Package lkproto converts LiveKit's protobuf messages to their JSON form and back. In that
// form a recording can find and replace tokens, TURN credentials, SDP and ICE candidates.
package lkproto

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Name is the name of the encoding in transcripts.
const Name = "livekit"

// Codec implements transcript.Codec, transcript.RequestDecoder, transcript.CallDecoder and transcript.QueryCodec.
type Codec struct{}

// Encode returns the frame of a client's message.
func (Codec) Encode(_ string, msg any) ([]byte, error) {
	text, err := json.Marshal(msg)
	if err != nil {
		return nil, err
	}
	request := &livekit.SignalRequest{}
	if err := protojson.Unmarshal(text, request); err != nil {
		return nil, fmt.Errorf("invalid LiveKit request: %w", err)
	}
	return proto.Marshal(request)
}

// Decode returns the message in a server's frame.
func (Codec) Decode(_ string, data []byte) (any, error) {
	return decodeSignal(data, &livekit.SignalResponse{})
}

// DecodeRequest returns the message in a client's frame.
func (Codec) DecodeRequest(_ string, data []byte) (any, error) {
	return decodeSignal(data, &livekit.SignalRequest{})
}

func decodeSignal(data []byte, m proto.Message) (any, error) {
	text, err := toJSON(data, m, protojson.MarshalOptions{})
	if err != nil {
		return nil, err
	}
	var message map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&message); err != nil {
		return nil, err
	}
	if len(message) == 0 {
		return nil, errors.New("unknown LiveKit message")
	}
	return message, nil
}

// DecodeCall returns the request and the response of a RoomService call as a Twirp server
// reads and writes them in JSON.
func (Codec) DecodeCall(path string, request, response []byte) (jsonRequest, jsonResponse []byte, err error) {
	_, name, _ := strings.Cut(path, "/twirp/livekit.RoomService/")
	method := livekit.File_livekit_room_proto.Services().ByName("RoomService").Methods().ByName(protoreflect.Name(name))
	if method == nil {
		return nil, nil, errors.New("not a RoomService call")
	}
	if jsonRequest, err = toJSON(request, dynamicpb.NewMessage(method.Input()), protojson.MarshalOptions{UseProtoNames: true}); err != nil {
		return nil, nil, err
	}
	if json.Valid(response) { // Twirp errors are always JSON
		return jsonRequest, response, nil
	}
	// Default values are left out: a replay accepts additional members.
	jsonResponse, err = toJSON(response, dynamicpb.NewMessage(method.Output()), protojson.MarshalOptions{UseProtoNames: true})
	return jsonRequest, jsonResponse, err
}

// toJSON drops unknown fields, which could hold anything.
func toJSON(data []byte, m proto.Message, options protojson.MarshalOptions) ([]byte, error) {
	if err := proto.Unmarshal(data, m); err != nil {
		return nil, err
	}
	return options.Marshal(m)
}
