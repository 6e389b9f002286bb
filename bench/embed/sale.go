package main

import (
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/embed/service"
)

// The rates of the flash sale, in all.
const (
	saleReads         = 6000
	saleInvalidations = 100
)

// sale has four instances read one key, which one of them owns, while a fifth invalidates it.
func sale(f *fleet, set func(string, float64)) error {
	if f.name == "groupcache" { // it cannot invalidate
		return nil
	}
	return sell(f, "flash sale", set)
}

func saleWithAge(f *fleet, set func(string, float64)) error {
	if f.name == "groupcache" || f.name == "olric" { // they have no such option
		return nil
	}

	f.hotAge = time.Second
	return sell(f, "with an age of 1 s", set)
}

func sell(f *fleet, title string, set func(string, float64)) error {
	if err := f.begin(instances + 1); err != nil {
		return err
	}

	m := &meter{fleet: f}
	all := f.instances()
	m.must(f.ask(all[0], "/read/sku-100-/100"))
	key := int(m.must(f.ask(all[0], "/sort/sku-100-/100")))

	for range 2 { // the first round makes the key hot
		before := m.must(f.askAll(all, "/commands"))
		f.queries.Store(0)

		var writer errgroup.Group
		writer.Go(func() error {
			_, err := f.ask(all[instances], "/invalidate/sku-100-%d/%d", key, saleInvalidations)
			return err
		})
		m.must(f.askAll(all[:instances], "/sell/sku-100-%d/%d", key, saleReads/instances))
		m.must(0, writer.Wait())

		commands := m.must(f.askAll(all, "/commands")) - before
		set(title+": commands a second", commands/service.SaleSeconds-saleInvalidations)
		set(title+": queries a second", float64(f.queries.Load())/service.SaleSeconds)
	}

	return m.err
}
