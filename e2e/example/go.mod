module example.org/meetings

go 1.27.0

require dragoman v0.0.0

replace dragoman => ../..
