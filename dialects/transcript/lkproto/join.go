package lkproto

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

const (
	joinKey     = "join_request"
	maxJoinSize = 1 << 20 // bytes of a decompressed join request
	tokenLife   = time.Hour
)

// DecodeQuery returns a join request as JSON, without the SDP in it. It returns other values unchanged.
func (Codec) DecodeQuery(key, value string) string {
	if key != joinKey {
		return value
	}
	request, err := unwrapJoin(value)
	if err != nil {
		return value
	}
	request.PublisherOffer, request.SyncState = nil, nil
	text, err := protojson.Marshal(request)
	if err != nil {
		return value
	}
	return string(text)
}

func unwrapJoin(value string) (*livekit.JoinRequest, error) {
	data, err := base64.URLEncoding.DecodeString(value)
	if err != nil {
		return nil, err
	}
	wrapped, request := &livekit.WrappedJoinRequest{}, &livekit.JoinRequest{}
	if err := proto.Unmarshal(data, wrapped); err != nil {
		return nil, err
	}
	data = wrapped.GetJoinRequest()
	if wrapped.GetCompression() == livekit.WrappedJoinRequest_GZIP {
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, err
		}
		if data, err = io.ReadAll(io.LimitReader(r, maxJoinSize)); err != nil {
			return nil, err
		}
	}
	return request, proto.Unmarshal(data, request)
}

// EncodeQuery reverses DecodeQuery.
func (Codec) EncodeQuery(key, value string) (string, error) {
	if key != joinKey || !strings.HasPrefix(value, "{") {
		return value, nil
	}
	request := &livekit.JoinRequest{}
	if err := protojson.Unmarshal([]byte(value), request); err != nil {
		return "", fmt.Errorf("invalid LiveKit join request: %w", err)
	}
	data, err := proto.Marshal(request)
	if err == nil {
		data, err = proto.Marshal(&livekit.WrappedJoinRequest{JoinRequest: data})
	}
	return base64.URLEncoding.EncodeToString(data), err
}

// Signer returns a function that signs access tokens with an API key. A token is valid for an hour.
func Signer(key, secret string) func(claims map[string]any) (string, error) {
	return func(claims map[string]any) (string, error) {
		now := time.Now()
		all := jwt.MapClaims{"iss": key, "nbf": now.Unix(), "exp": now.Add(tokenLife).Unix()}
		maps.Copy(all, claims)
		return jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString([]byte(secret))
	}
}
