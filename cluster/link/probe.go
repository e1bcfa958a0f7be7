package link

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// probeBytes fills a packet of any common MTU, including jumbo frames.
const probeBytes = 12 << 10

// Probe performs a link's TLS and HTTP/2 handshakes with the named node, exchanges full-sized packets in both directions,
// and closes conn. It returns ErrStalled if they do not arrive. A nil identity disables TLS.
//
// It calls an unknown method with a long name, which gRPC repeats in its error. That works with every release, and reaches
// no handler, so it cannot affect the links of a running node with the same identity.
func Probe(ctx context.Context, conn net.Conn, identity *Identity, name string) error {
	client, closeClient, err := newClient(conn, name, identity.credentials(name))
	if err != nil {
		return err
	}
	defer closeClient()
	started := time.Now()
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	padding := strings.Repeat("X", probeBytes) // HPACK does not compress this letter
	result := status.Convert(client.Invoke(ctx, "/"+service+"/"+padding, new([]byte), new([]byte)))
	switch {
	case result.Code() == codes.Unimplemented && strings.Contains(result.Message(), padding):
		return nil
	case hasStalled(started):
		return ErrStalled
	}
	return errors.New(strings.ReplaceAll(result.Message(), padding, ""))
}
