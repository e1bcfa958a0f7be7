package rose

// Elements returns an upper bound on the number of values in a message, without decoding it. An empty value takes
// up to 100 times more memory when decoded than on the wire.
func (e Encoding) Elements(data []byte) int {
	if e == BER {
		return countPackets(data)
	}
	return countJSONValues(data)
}

// countPackets counts the packets at all levels, up to the first invalid header.
func countPackets(data []byte) (n int) {
	for ; ; n++ {
		head, length, ok := header(data)
		if !ok || length < 0 || length > len(data)-head {
			return n
		}
		if constructed := data[0]&0x20 != 0; constructed {
			length = 0 // the content is the next packet
		}
		data = data[head+length:]
	}
}

// countJSONValues counts the characters outside strings after which a value can start.
func countJSONValues(data []byte) int {
	n, inString := 1, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case !inString && (c == ',' || c == '[' || c == '{'):
			n++
		}
	}
	return n
}
