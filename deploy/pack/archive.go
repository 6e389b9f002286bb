package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

// file is an entry of an archive or a package.
type file struct {
	path  string // relative; that of a directory ends in a slash
	mode  int64
	data  []byte
	owner int    // user and group
	link  string // the target, if it is a symbolic link
}

func text(path string, data []byte) file    { return file{path: path, mode: 0o644, data: data} }
func program(path string, data []byte) file { return file{path: path, mode: 0o755, data: data} }

// withDirs puts every directory before the first file in it.
func withDirs(prefix string, files []file) (all []file) {
	seen := map[string]bool{}
	for _, f := range files {
		f.path = prefix + f.path
		for i := range len(f.path) - 1 {
			if dir := f.path[:i+1]; f.path[i] == '/' && !seen[dir] {
				seen[dir] = true
				all = append(all, file{path: dir, mode: 0o755})
			}
		}
		all = append(all, f)
	}
	return all
}

// tar records nothing of the machine that runs it: no time, owner or umask.
func (r *release) tar(prefix string, files ...file) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range withDirs(prefix, files) {
		header := &tar.Header{Name: f.path, Mode: f.mode, Size: int64(len(f.data)), Uid: f.owner, Gid: f.owner, ModTime: r.time, Linkname: f.link}
		if f.link != "" {
			header.Typeflag = tar.TypeSymlink
		}
		check(w.WriteHeader(header))
		must(w.Write(f.data))
	}
	check(w.Close())
	return out.Bytes()
}

func gzipped(data []byte) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression) // the level is valid
	must(w.Write(data))
	check(w.Close())
	return out.Bytes()
}

// tree reads the files below a directory in lexical order, without hidden ones.
func tree(dir, prefix string) (files []file) {
	check(fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && path != "." && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		if err == nil && !d.IsDir() && !strings.HasPrefix(d.Name(), ".") {
			files = append(files, text(prefix+path, read(dir+"/"+path)))
		}
		return err
	}))
	return files
}

func (r *release) archive(name string, b binary) []byte {
	files := append(tree("deploy/helm/monitoring", "monitoring/"),
		program("ringcache", b.data),
		text("README.md", read("README.md")),
		text("LICENSE", read("LICENSE")),
		text("THIRD_PARTY", b.notices),
		text("completions/ringcache.bash", r.completions["bash"]),
		text("completions/_ringcache", r.completions["zsh"]),
		text("completions/ringcache.fish", r.completions["fish"]))
	files = append(files, tree("docs", "docs/")...) // --help names its pages
	files = append(files, tree("deploy/production", "production/")...)
	if b.os == "linux" {
		for _, name := range []string{"ringcache.service", "ringcache.yaml", "ringcache.env", "ringcache-proxy.service", "proxy.yaml", "proxy.env", "sysusers.conf"} {
			files = append(files, text("systemd/"+name, read("deploy/linux/"+name)))
		}
	}
	return gzipped(r.tar(name+"/", files...))
}

func (r *release) chart() []byte {
	files := tree("deploy/helm", "")
	for i, f := range files {
		if f.path == "Chart.yaml" {
			files[i].data = regexp.MustCompile(`(?m)^(version|appVersion): .*`).ReplaceAll(f.data, []byte("$1: "+r.version))
		}
	}
	return gzipped(r.tar("ringcache/", files...))
}
