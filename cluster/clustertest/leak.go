package clustertest

// LastProbe names the function that memberlist leaves running for a few hundred milliseconds after shutdown, until
// a pending probe times out. Goroutine leak checks ignore it.
const LastProbe = "github.com/hashicorp/memberlist.(*Memberlist).probeNode"
