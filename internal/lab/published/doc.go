// Package published keeps the tables of the manual equal to the saved results of benchmarks.
//
// A generated table stands in its page between the lines "<!-- table NAME -->" and "<!-- end -->".
// The benchmark's test makes it from docs/performance/results, and calls [Hold].
package published
