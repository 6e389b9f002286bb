package changes

import "slices"

// logs has the log of each Writer that has one, in their order. Most slots have one or none, and a map
// for each would take megabytes.
type logs []writerLog

type writerLog struct {
	writer Writer
	log
}

func (all logs) find(w Writer) (index int, has bool) {
	return slices.BinarySearchFunc(all, w, func(l writerLog, w Writer) int { return l.writer.compare(w) })
}

// of returns an empty log for a Writer that has none.
func (all logs) of(w Writer) log {
	if i, has := all.find(w); has {
		return all[i].log
	}
	return log{}
}

func (all logs) all(yield func(Writer, log) bool) {
	for _, l := range all {
		if !yield(l.writer, l.log) {
			return
		}
	}
}

func (h *History) setLog(w Writer, l log) {
	i, has := h.logs.find(w)
	switch {
	case has && l.isEmpty():
		h.logs = slices.Delete(h.logs, i, i+1)
	case has:
		h.logs[i].log = l
	case !l.isEmpty():
		h.logs = slices.Insert(h.logs, i, writerLog{w, l})
	}
}
