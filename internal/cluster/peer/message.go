package peer

import (
	"reflect"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Author is the type of a question's field that names the user who gave an order. It travels before
// the topic, as AS <user>.
type Author string

const authorWord = "AS"

// message is a question as it is sent: [AS <author>] <topic> [<word> ...].
type message struct {
	signed bool // it has an author, who may be ""
	author string
	topic  string
	words  []string
}

// parseMessage takes the arguments after RC.RING, of which there is at least one.
func parseMessage(args [][]byte) (m message) {
	if len(args) > 2 && string(args[0]) == authorWord {
		m.signed = true
		m.author = string(args[1])
		args = args[2:]
	}

	m.topic = string(args[0])
	for _, arg := range args[1:] {
		m.words = append(m.words, string(arg))
	}

	return m
}

func (m *message) command() []byte {
	args := append(make([]string, 0, 8), "RC.RING")
	if m.signed {
		args = append(args, authorWord, m.author)
	}
	args = append(args, m.topic)

	return resp.AppendCommandStrings(nil, append(args, m.words...)...)
}

// write adds the words of a question.
func (m *message) write(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[Author]():
		m.signed = true
		m.author = v.String()
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			m.write(v.Field(i))
		}
	case v.Kind() == reflect.Slice:
		m.words = append(m.words, v.Interface().([]string)...)
	case v.Kind() == reflect.String:
		m.words = append(m.words, v.String())
	case v.Kind() == reflect.Bool:
		m.words = append(m.words, strconv.FormatBool(v.Bool()))
	case v.CanUint():
		m.words = append(m.words, strconv.FormatUint(v.Uint(), 10))
	default:
		m.words = append(m.words, strconv.FormatInt(v.Int(), 10))
	}
}

// read consumes the words of a question, and reports whether they fit. Words that are left over are
// no fault: a later release may send more.
func (m *message) read(into reflect.Value) bool {
	switch {
	case into.Type() == reflect.TypeFor[Author]():
		into.SetString(m.author)
	case into.Kind() == reflect.Struct:
		for i := range into.NumField() {
			if !m.read(into.Field(i)) {
				return false
			}
		}
	case into.Kind() == reflect.Slice:
		into.Set(reflect.ValueOf(m.words))
		m.words = nil
	case len(m.words) == 0 || readWord(m.words[0], into) != nil:
		return false
	default:
		m.words = m.words[1:]
	}

	return true
}

func readWord(word string, into reflect.Value) error {
	switch {
	case into.Kind() == reflect.String:
		into.SetString(word)
		return nil
	case into.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(word)
		into.SetBool(b)
		return err
	case into.CanUint():
		n, err := strconv.ParseUint(word, 10, into.Type().Bits())
		into.SetUint(n)
		return err
	default:
		n, err := strconv.ParseInt(word, 10, into.Type().Bits())
		into.SetInt(n)
		return err
	}
}
