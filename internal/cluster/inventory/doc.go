// Package inventory owns the formats 1 to 10 in which earlier releases have noted the slots of a warm file.
// It makes copies with positions of them. Nothing else knows those formats, and nothing writes them.
//
// It has no state. It never touches an entry.
package inventory
