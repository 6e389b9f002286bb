package service

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// callers is how many reads of a list run at a time.
const callers = 16

// Ask fetches a URL, and decodes its JSON unless reply is nil.
func Ask(ctx context.Context, url string, reply any) error {
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	switch {
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", url, body)
	case err != nil || reply == nil:
		return err
	}
	return json.Unmarshal(body, reply)
}

// routes has the service's one page, and loops that run in the instance so that HTTP does not hide their cost.
// Each answers with a number.
func (c Cache) routes() http.Handler {
	mux := http.NewServeMux()
	route := func(pattern string, handle func(ctx context.Context, arg string, n int) (int, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			n, _ := strconv.Atoi(r.PathValue("n")) // 0 where the route has none
			n, err := handle(r.Context(), r.PathValue("arg"), n)
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			fmt.Fprint(w, n)
		})
	}

	route("/row/{arg}", func(ctx context.Context, key string, _ int) (int, error) {
		value, err := c.Get(ctx, key)
		return len(value), err
	})
	route("/read/{arg}/{n}", func(ctx context.Context, prefix string, n int) (int, error) {
		return n, c.readAll(ctx, numbered(prefix, n), 1)
	})

	sorted := map[string][]string{} // by whether this instance owns them
	route("/sort/{arg}/{n}", func(_ context.Context, prefix string, n int) (firstOwn int, _ error) {
		for i, key := range numbered(prefix, n) {
			own := strconv.FormatBool(c.Owns(key))
			if sorted["true"] == nil {
				firstOwn = i
			}
			sorted[own] = append(sorted[own], key)
		}
		return firstOwn, nil
	})
	route("/own/{arg}/{n}", func(ctx context.Context, own string, passes int) (int, error) {
		return passes * len(sorted[own]), c.readAll(ctx, sorted[own], passes)
	})

	route("/sell/{arg}/{n}", func(ctx context.Context, key string, rate int) (int, error) {
		return repeat(rate, func() error {
			_, err := c.Get(ctx, key)
			return err
		})
	})
	route("/invalidate/{arg}/{n}", func(ctx context.Context, key string, rate int) (int, error) {
		return repeat(rate, func() error { return c.Invalidate(ctx, key) })
	})

	route("/commands", func(context.Context, string, int) (int, error) { return int(c.Commands()), nil })
	route("/peers/{arg}", func(_ context.Context, list string, _ int) (int, error) {
		if c.SetPeers != nil {
			c.SetPeers(strings.Split(list, ","))
		}
		return 0, nil
	})
	route("/collect", func(context.Context, string, int) (int, error) {
		debug.FreeOSMemory()
		return 0, nil
	})

	return mux
}

func numbered(prefix string, n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = prefix + strconv.Itoa(i)
	}
	return keys
}

func (c Cache) readAll(ctx context.Context, keys []string, passes int) error {
	var all errgroup.Group
	for first := range callers {
		all.Go(func() error {
			for i := first; i < passes*len(keys); i += callers {
				if _, err := c.Get(ctx, keys[i%len(keys)]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// SaleSeconds is how long /sell and /invalidate run.
const SaleSeconds = 5

// repeat starts calls at a rate, however long they take.
func repeat(rate int, call func() error) (calls int, err error) {
	var all errgroup.Group
	for began := time.Now(); calls < SaleSeconds*rate; calls++ {
		<-time.After(time.Until(began.Add(time.Duration(calls) * time.Second / time.Duration(rate))))
		all.Go(call)
	}
	return calls, all.Wait()
}
