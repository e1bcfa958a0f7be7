// Package entries tests the configurations that the dialects' pages show and that an import writes, on production nodes.
package entries
