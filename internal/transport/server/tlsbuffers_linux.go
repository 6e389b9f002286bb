package server

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"sync"
	"unsafe"
)

// A tls.Conn keeps a buffer for the largest record that it has ever received, which comes to 90 MiB
// for 5,000 connections. It has no call to release that buffer. So this file reaches the field by
// reflection, and lends the connection a buffer only while a record is unfinished. If a release of Go
// renames the field or changes its type, connections keep their own buffers and a test fails.

// recordBuffer has room for a full record and for what crypto/tls tries to read beyond it.
type recordBuffer [maxPlain + 2<<10]byte

var recordBuffers = sync.Pool{New: func() any { return new(recordBuffer) }}

// bufferOf returns the bytes.Buffer of conn that has this name, or nil.
func bufferOf(conn *tls.Conn, name string) *bytes.Buffer {
	field := reflect.ValueOf(conn).Elem().FieldByName(name)
	if !field.IsValid() || field.Type() != reflect.TypeFor[bytes.Buffer]() {
		return nil
	}
	return (*bytes.Buffer)(unsafe.Pointer(field.UnsafeAddr()))
}

// adoptBuffers follows the handshake, and drops the buffer of its messages.
func (t *secure) adoptBuffers() {
	t.input = bufferOf(t.conn, "rawInput")
	if messages := bufferOf(t.conn, "hand"); messages != nil && messages.Len() == 0 {
		*messages = bytes.Buffer{}
	}
}

// borrowInput gives crypto/tls a buffer for records, unless it has one.
func (t *secure) borrowInput() {
	if t.input != nil && t.input.Cap() == 0 {
		t.borrowed = recordBuffers.Get().(*recordBuffer)
		*t.input = *bytes.NewBuffer(t.borrowed[:0])
	}
}

// returnInput takes the buffer back unless it holds a part of a record. Records are decrypted in
// place, so all plain text must have been read.
func (t *secure) returnInput() {
	if t.input == nil || t.input.Len() > 0 {
		return
	}

	*t.input = bytes.Buffer{}
	if t.borrowed != nil {
		recordBuffers.Put(t.borrowed)
		t.borrowed = nil
	}
}
