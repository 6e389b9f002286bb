// Package lualib owns the libraries that scripts find in Redis: the base
// functions, string, table, math, coroutine, bit, cjson, cmsgpack and struct, with
// their results and error texts. Every function keeps the budget of package
// luavm. It never does I/O and knows no commands. The libraries of a State belong
// to its goroutine.
package lualib

import (
	"maps"
	"slices"

	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

// Libraries is what the libraries of one State remember during an execution.
type Libraries struct {
	random generator
	json   jsonOptions
}

// Functions are the members of a library by name.
type Functions map[string]vm.Native

// Into stores the functions in t and returns t.
func (f Functions) Into(s *vm.State, t *vm.Table) *vm.Table {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		s.SetField(t, name, s.NewFunction(f[name]))
	}
	return t
}

// Table returns a new table of the functions.
func (f Functions) Table(s *vm.State) *vm.Table { return f.Into(s, s.NewTable(0, len(f))) }

// Open adds all libraries to the globals of s, as read-only tables.
func Open(s *vm.State) *Libraries {
	l := &Libraries{}
	l.Reset()
	openBase(s)
	add := func(name string, t *vm.Table) {
		t.ReadOnly = true
		s.SetField(s.Globals, name, t.Value())
	}
	text := stringLibrary().Table(s)
	s.SetField(text, "gfind", text.Field("gmatch"))
	add("string", text)
	add("table", tableLibrary().Table(s))
	add("math", mathLibrary(s, &l.random))
	add("coroutine", coroutineLibrary().Table(s))
	add("bit", bitLibrary().Table(s))
	add("cjson", l.json.library(s))
	add("cmsgpack", msgpackLibrary(s))
	add("struct", Functions{"pack": structPack, "unpack": structUnpack, "size": structSize}.Table(s))
	s.StringMeta = s.NewTable(0, 1)
	s.SetField(s.StringMeta, "__index", s.Globals.Field("string"))
	s.StringMeta.ReadOnly = true
	return l
}

// Reset forgets the seed of math.random and the settings of cjson.
func (l *Libraries) Reset() { *l = Libraries{json: defaultJSON} }

// Seed chooses the numbers of math.random, until a script sets a seed of its own.
func (l *Libraries) Seed(seed uint64) { l.random = generator{seed, true} }
