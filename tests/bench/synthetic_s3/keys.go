package main

import "sort"

type object struct {
	key      string   // "bucket/name"
	parts    [][]byte // nil: filler
	size     int64
	modified string // as a listing has it
}

// index keeps objects in the order of their keys, in chunks, so that an insertion is cheap.
type index struct{ chunks [][]*object }

const chunkSize = 512

// seek returns the position of the first object whose key is not less than key.
func (x *index) seek(key string) (int, int) {
	if len(x.chunks) == 0 {
		x.chunks = [][]*object{nil}
	}
	c := sort.Search(len(x.chunks)-1, func(i int) bool { return x.chunks[i][len(x.chunks[i])-1].key >= key })
	chunk := x.chunks[c]
	return c, sort.Search(len(chunk), func(i int) bool { return chunk[i].key >= key })
}

// each visits the objects from key on, until visit returns false.
func (x *index) each(key string, visit func(*object) bool) {
	for c, i := x.seek(key); c < len(x.chunks); c, i = c+1, 0 {
		for _, o := range x.chunks[c][i:] {
			if !visit(o) {
				return
			}
		}
	}
}

func (x *index) get(key string) *object {
	if c, i := x.seek(key); i < len(x.chunks[c]) && x.chunks[c][i].key == key {
		return x.chunks[c][i]
	}
	return nil
}

func (x *index) put(o *object) {
	c, i := x.seek(o.key)
	chunk := x.chunks[c]
	if i < len(chunk) && chunk[i].key == o.key {
		chunk[i] = o
		return
	}
	chunk = append(chunk, nil)
	copy(chunk[i+1:], chunk[i:])
	chunk[i], x.chunks[c] = o, chunk
	if len(chunk) >= 2*chunkSize {
		x.chunks = append(x.chunks, nil)
		copy(x.chunks[c+2:], x.chunks[c+1:])
		x.chunks[c], x.chunks[c+1] = chunk[:chunkSize:chunkSize], append([]*object{}, chunk[chunkSize:]...)
	}
}

func (x *index) remove(key string) {
	if x.get(key) == nil {
		return
	}
	c, i := x.seek(key)
	x.chunks[c] = append(x.chunks[c][:i], x.chunks[c][i+1:]...)
	if len(x.chunks[c]) == 0 {
		x.chunks = append(x.chunks[:c], x.chunks[c+1:]...)
	}
}
