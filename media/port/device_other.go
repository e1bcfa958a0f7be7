//go:build !linux

package port

import (
	"errors"
	"net"
)

// listen returns ErrUnsupported: batched sockets exist only on Linux.
func listen(string, string, int, int) ([]device, *net.UDPAddr, error) {
	return nil, nil, errors.ErrUnsupported
}
