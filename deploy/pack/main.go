// Command pack builds everything that make dist delivers. It needs only Go, and the same
// sources, version and Go release give the same bytes on any machine.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	allPlatforms = "linux/amd64 linux/arm64 darwin/amd64 darwin/arm64"
	homepage     = "https://github.com/ringcache/ringcache"
	summary      = "Distributed in-memory cache that speaks the Redis Cluster protocol"
	description  = "ring-cache hands its keys over when nodes join, leave or restart."
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("make dist: ")
	version := flag.String("version", "", "semantic version (default: from the file VERSION and git)")
	list := flag.String("platforms", "", "some of "+allPlatforms)
	out := flag.String("out", "dist", "where to write, relative to the repository")
	flag.Parse()
	check(os.Chdir(".."))

	platforms := strings.Fields(strings.ReplaceAll(cmp.Or(*list, allPlatforms), ",", " "))
	for _, p := range platforms {
		if !slices.Contains(strings.Fields(allPlatforms), p) {
			log.Fatalf("PLATFORMS has %q; choose from %s", p, allPlatforms)
		}
	}
	r := must(identify(*version))
	r.build(slices.Compact(slices.Sorted(slices.Values(platforms))))
	write(*out, r.artifacts())
}

// artifacts returns the files of the release by name.
func (r *release) artifacts() map[string][]byte {
	all := map[string][]byte{"ringcache-" + r.version + ".tgz": r.chart()}
	var images, redisImages []image
	for _, b := range r.binaries {
		name := fmt.Sprintf("ringcache_%s_%s_%s", r.version, b.os, b.arch)
		all[name+".tar.gz"] = r.archive(name, b)
		if b.os == "linux" {
			img := r.image(b)
			images = append(images, img)
			all[name+".deb"], all[name+".rpm"], all[name+".image.tar"] = r.deb(b), r.rpm(b), r.layout(img)

			asRedis := r.redisImage(b)
			redisImages = append(redisImages, asRedis)
			all[name+".redis-image.tar"] = r.layout(asRedis)
		}
	}
	if len(images) > 0 {
		all["ringcache_"+r.version+"_linux.oci.tar"] = r.layout(images...)
		all["ringcache_"+r.version+"_linux.redis-oci.tar"] = r.layout(redisImages...)
	}
	return all
}

// write replaces the artifacts of an earlier run, and lists the new ones in SHA256SUMS.
func write(dir string, artifacts map[string][]byte) {
	check(os.MkdirAll(dir, 0o755))
	list := filepath.Join(dir, "SHA256SUMS")
	earlier, _ := os.ReadFile(list) // missing in the first run
	for line := range strings.Lines(string(earlier)) {
		if _, name, ok := strings.Cut(strings.TrimSpace(line), "  "); ok {
			_ = os.Remove(filepath.Join(dir, filepath.Base(name))) // may have been moved away
		}
	}
	var sums []byte
	for _, name := range slices.Sorted(maps.Keys(artifacts)) {
		data, path := artifacts[name], filepath.Join(dir, name)
		check(os.WriteFile(path, data, 0o644))
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(data), name)
		fmt.Printf("%6.2f MB  %s\n", float64(len(data))/1e6, path)
	}
	check(os.WriteFile(list, sums, 0o644))
}

// check ends the program on an error: there is no use for part of a release.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func read(path string) []byte { return must(os.ReadFile(path)) }
