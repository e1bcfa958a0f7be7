package membership

// What tests outside see of the codec of nodes.
var (
	AppendMeta = appendMeta
	ParseMeta  = parseMeta
)

// MaxMeta is what gossip carries of a node at most, in bytes.
const MaxMeta = maxMeta

// Say is what memberlist does when it has something to say.
func (g *Gossip) Say(line string) { _, _ = g.logWriter.Write([]byte(line)) }
