// Package ber is the released import path of [dragoman/dialects/transcript/ber].
package ber

import "dragoman/dialects/transcript/ber"

// Codec is [ber.Codec].
type Codec = ber.Codec

// New calls [ber.New].
func New() *Codec { return ber.New() }
