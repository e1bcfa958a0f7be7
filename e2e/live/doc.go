// Package live tests streams on whole nodes, with real RTMP servers. It decodes what they have received. Its tests belong to the
// long tier.
package live
