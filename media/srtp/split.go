package srtp

// Exporter is the DTLS exporter label for SRTP keying material (RFC 5764, 4.2).
const Exporter = "EXTRACTOR-dtls_srtp"

// Exported returns the length of the keying material for Split, in bytes, or 0 for an unsupported profile.
func (p Profile) Exported() int {
	key, salt := p.keys()
	return 2 * (key + salt)
}

// Split divides exported keying material into the client's and the server's sending keys (RFC 5764, 4.2).
func (p Profile) Split(b []byte) (client, server Keys, err error) {
	key, salt := p.keys()
	if key == 0 || len(b) != p.Exported() {
		return client, server, ErrProfile
	}
	take := func(n int) (part []byte) {
		part, b = b[:n:n], b[n:]
		return part
	}
	client.Key, server.Key = take(key), take(key)
	client.Salt, server.Salt = take(salt), take(salt)
	return client, server, nil
}
