package replay

import (
	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
)

// payload returns the frame that a step sends.
func (p *player) payload(s *transcript.Step) (kind int, data []byte, err error) {
	switch {
	case s.Msg.Set:
		v, err := p.render(s.Who, s.Msg.V)
		if err != nil {
			return 0, nil, err
		}
		return p.encode(s.Who, s.Encoding, v)
	case s.Text.Set:
		v, err := p.render(s.Who, s.Text.V)
		if err != nil {
			return 0, nil, err
		}
		return websocket.TextMessage, []byte(transcript.Stringify(v)), nil
	}
	return websocket.BinaryMessage, s.Binary, nil
}

// encode returns a message as a binary frame if the encoding or the world has a codec, and otherwise as JSON.
func (p *player) encode(who, encoding string, msg any) (kind int, data []byte, err error) {
	codec, ok := p.Codecs[encoding]
	if !ok {
		codec, ok = p.world.(Coder)
	}
	switch {
	case ok:
		data, err = codec.Encode(who, msg)
		return websocket.BinaryMessage, data, err
	case encoding != "":
		return 0, nil, failf("no codec for encoding %s", encoding)
	}
	data, err = transcript.EncodeJSON(msg)
	return websocket.TextMessage, data, err
}

// queryValue expands a value of a query, and encodes it if it is a message.
func (p *player) queryValue(key, template string) (string, error) {
	text, err := p.vars.Expand(template)
	for _, codec := range p.Codecs {
		if q, ok := codec.(transcript.QueryCodec); ok && err == nil {
			text, err = q.EncodeQuery(key, text)
		}
	}
	return text, err
}
