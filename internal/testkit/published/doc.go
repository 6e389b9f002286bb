// Package published keeps the tables of the manual equal to the saved results of benchmarks.
// It owns the form of their figures, and never measures anything.
//
// A generated table stands in its page between the lines "<!-- table NAME -->" and "<!-- end -->".
// A test makes it from docs/performance/results, and calls [Hold]: this package's for the runs of [SaveRun],
// and that of interop/rivals for its studies.
package published
