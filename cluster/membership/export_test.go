package membership

// The metadata codec, exported for tests.
var (
	AppendMeta = appendMeta
	ParseMeta  = parseMeta
)

// MaxMeta is the maximum size of a node's metadata, in bytes.
const MaxMeta = maxMeta

// Say writes a log line as memberlist would.
func (g *Gossip) Say(line string) { _, _ = g.logWriter.Write([]byte(line)) }
