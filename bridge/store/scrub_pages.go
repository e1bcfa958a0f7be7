package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
)

// This file finds the unused bytes of a SQLite file. The format is stable; see sqlite.org/fileformat2.html.

// The types of b-tree pages, which are their first byte.
const (
	indexInterior = 2
	tableInterior = 5
	indexLeaf     = 10
	tableLeaf     = 13
)

const (
	fileHeaderSize = 100
	// maxScrubPages is the number of pages below which an overflow page cannot look like a b-tree page. It starts with
	// the number of the next page.
	maxScrubPages = indexInterior << 24
)

var (
	errPageLayout  = errors.New("the file has pointer maps, reserved bytes or too many pages")
	errCorruptPage = errors.New(`the page is corrupt: run "dragoman store check"`)
)

// pageFile is a SQLite file as one transaction sees it.
type pageFile struct {
	query    *sql.Stmt // closed with the transaction
	pageSize int
	count    uint32
	free     map[uint32]int // the pages of the freelist, with their number of used bytes
}

func openPages(ctx context.Context, tx *sql.Tx) (f *pageFile, err error) {
	f = &pageFile{free: map[uint32]int{}}
	if err := tx.QueryRowContext(ctx, `SELECT page_count, page_size FROM pragma_page_count, pragma_page_size`).Scan(&f.count, &f.pageSize); err != nil {
		return nil, err
	}
	if f.query, err = tx.PrepareContext(ctx, `SELECT data FROM sqlite_dbpage WHERE pgno = $1`); err != nil {
		return nil, err
	}
	header, err := f.read(ctx, 1)
	if err != nil {
		return nil, err
	}
	if reserved, autoVacuum := header[20], binary.BigEndian.Uint32(header[52:]); reserved != 0 || autoVacuum != 0 || f.count >= maxScrubPages {
		return nil, errPageLayout
	}
	return f, f.readFreelist(ctx, binary.BigEndian.Uint32(header[32:]), int(binary.BigEndian.Uint32(header[36:])))
}

func (f *pageFile) read(ctx context.Context, number uint32) (page []byte, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// A context that can be cancelled would cost two goroutines for each page.
	err = f.query.QueryRowContext(context.WithoutCancel(ctx), number).Scan(&page)
	if errors.Is(err, sql.ErrNoRows) || err == nil && len(page) != f.pageSize {
		err = errCorruptPage
	}
	return page, err
}

func (f *pageFile) readFreelist(ctx context.Context, trunk uint32, total int) error {
	for trunk != 0 {
		page, err := f.read(ctx, trunk)
		if err != nil {
			return fmt.Errorf("freelist: %w", err)
		}
		used := 8 + 4*int64(binary.BigEndian.Uint32(page[4:]))
		if _, seen := f.free[trunk]; seen || used > int64(len(page)) {
			return fmt.Errorf("freelist: %w", errCorruptPage)
		}
		f.free[trunk] = int(used)
		for at := 8; at < int(used); at += 4 {
			f.free[binary.BigEndian.Uint32(page[at:])] = 0
		}
		trunk = binary.BigEndian.Uint32(page)
	}
	if len(f.free) != total {
		return fmt.Errorf("freelist: %w", errCorruptPage)
	}
	return nil
}

// clean passes a page with its unused bytes set to zero to emit, unless they are zero already. It does the same for the
// overflow pages of the page's cells.
func (f *pageFile) clean(ctx context.Context, number uint32, emit func(number uint32, page []byte) error) error {
	page, err := f.read(ctx, number)
	if err != nil {
		return err
	}
	if used, isFree := f.free[number]; isFree {
		return cleanTail(number, page, used, emit)
	}
	b := btreePage{data: page}
	if number == 1 {
		b.start = fileHeaderSize
	}
	if kind := b.kind(); kind != indexInterior && kind != tableInterior && kind != indexLeaf && kind != tableLeaf {
		return nil // an overflow page, or the page of the file locks
	}
	cleaned, chains, ok := b.copyUsed()
	if !ok {
		return errCorruptPage
	}
	for _, chain := range chains {
		if err := f.cleanChain(ctx, chain, emit); err != nil {
			return err
		}
	}
	if bytes.Equal(cleaned, page) {
		return nil
	}
	return emit(number, cleaned)
}

func cleanTail(number uint32, page []byte, used int, emit func(uint32, []byte) error) error {
	if tail := page[used:]; bytes.Count(tail, []byte{0}) == len(tail) {
		return nil
	}
	clear(page[used:])
	return emit(number, page)
}

// overflowChain is the part of a cell's payload that does not fit into its page.
type overflowChain struct {
	first uint32
	size  int
}

func (f *pageFile) cleanChain(ctx context.Context, c overflowChain, emit func(uint32, []byte) error) error {
	for number, left := c.first, c.size; ; left -= f.pageSize - 4 {
		page, err := f.read(ctx, number)
		if err != nil {
			return err
		}
		next := binary.BigEndian.Uint32(page)
		if isLast := left <= f.pageSize-4; isLast != (next == 0) {
			return errCorruptPage
		} else if isLast {
			return cleanTail(number, page, 4+left, emit)
		}
		number = next
	}
}

type btreePage struct {
	data  []byte
	start int // of the page's header
}

func (b btreePage) kind() byte { return b.data[b.start] }

func (b btreePage) isInterior() bool { return b.kind() == indexInterior || b.kind() == tableInterior }

func (b btreePage) uint16At(at int) int { return int(binary.BigEndian.Uint16(b.data[at:])) }

// copyUsed returns a copy of the page that has only the header, the cells and the headers of the free blocks. It fails
// unless these and the page's recorded free space add up to the page's size.
func (b btreePage) copyUsed() (cleaned []byte, chains []overflowChain, ok bool) {
	size, pointers := len(b.data), b.start+8
	if b.isInterior() {
		pointers += 4
	}
	gap := pointers + 2*b.uint16At(b.start+3)
	content := (b.uint16At(b.start+5)-1)&0xffff + 1 // 0 means 65536
	if gap > content || content > size {
		return nil, nil, false
	}
	cleaned = make([]byte, size)
	copy(cleaned, b.data[:gap])
	total := content + int(b.data[b.start+7]) // the fragments
	for ; pointers < gap; pointers += 2 {
		at := b.uint16At(pointers)
		length, overflow := b.measureCell(at)
		if at < content || at+length > size {
			return nil, nil, false
		}
		total += copy(cleaned[at:], b.data[at:at+length])
		if overflow > 0 {
			chains = append(chains, overflowChain{binary.BigEndian.Uint32(b.data[at+length-4:]), overflow})
		}
	}
	for at := b.uint16At(b.start + 1); at != 0; at = b.uint16At(at) {
		if at < content || at+4 > size {
			return nil, nil, false
		}
		copy(cleaned[at:], b.data[at:at+4])
		total += b.uint16At(at + 2)
		content = at + 4 // the blocks are in ascending order
	}
	return cleaned, chains, total == size
}

// measureCell returns the number of a cell's bytes in the page, and in overflow pages.
func (b btreePage) measureCell(at int) (length, overflow int) {
	end, size := at, len(b.data)
	if b.isInterior() {
		end += 4 // the left child
	}
	first, end := b.readVarint(end)
	maxLocal, minLocal := (size-12)*64/255-23, (size-12)*32/255-23
	switch b.kind() {
	case tableInterior:
		return end - at, 0
	case tableLeaf:
		_, end = b.readVarint(end) // the row ID
		maxLocal = size - 35
	}
	payload := int(first & 0x7fffffff)
	if payload <= maxLocal {
		return max(4, end-at+payload), 0
	}
	local := minLocal + (payload-minLocal)%(size-4)
	if local > maxLocal {
		local = minLocal
	}
	return end - at + local + 4, payload - local
}

// readVarint returns an end beyond the page for a truncated value. The value is exact for up to eight bytes.
func (b btreePage) readVarint(at int) (value uint64, end int) {
	for end = at; end < len(b.data); end++ {
		value = value<<7 | uint64(b.data[end]&0x7f)
		if b.data[end] < 0x80 || end-at == 8 {
			break
		}
	}
	return value, end + 1
}
