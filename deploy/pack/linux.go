package main

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"slices"
	"strings"

	"github.com/google/rpmpack"
)

// installed lists the files of a package. Distributions differ in where zsh looks.
func (r *release) installed(b binary, zshDir string) []file {
	return slices.Concat([]file{
		{path: "etc/ringcache/proxy.env", mode: 0o600, data: read("deploy/linux/proxy.env")},
		text("etc/ringcache/proxy.yaml", read("deploy/linux/proxy.yaml")),
		{path: "etc/ringcache/ringcache.env", mode: 0o600, data: read("deploy/linux/ringcache.env")},
		text("etc/ringcache/ringcache.yaml", read("deploy/linux/ringcache.yaml")),
		program("usr/bin/ringcache", b.data),
		text("usr/lib/systemd/system/ringcache-proxy.service", read("deploy/linux/ringcache-proxy.service")),
		text("usr/lib/systemd/system/ringcache.service", read("deploy/linux/ringcache.service")),
		text("usr/lib/sysusers.d/ringcache.conf", read("deploy/linux/sysusers.conf")),
		text("usr/share/bash-completion/completions/ringcache", r.completions["bash"]),
		text("usr/share/fish/vendor_completions.d/ringcache.fish", r.completions["fish"]),
		text("usr/share/zsh/"+zshDir+"/_ringcache", r.completions["zsh"]),
		text("usr/share/doc/ringcache/copyright", fmt.Appendf(read("LICENSE"), "\n%s", b.notices)),
	}, tree("deploy/helm/monitoring", "usr/share/ringcache/"), tree("deploy/production", "usr/share/ringcache/production/"),
		tree("docs", "usr/share/doc/ringcache/docs/"))
}

// isConfig tells whether an upgrade must keep the user's changes to the file.
func (f file) isConfig() bool { return strings.HasPrefix(f.path, "etc/") }

// packageVersion makes a prerelease sort before its release.
func (r *release) packageVersion() string { return strings.ReplaceAll(r.version, "-", "~") }

const debControl = `Package: ringcache
Version: %s-1
Architecture: %s
Maintainer: The ring-cache authors <maintainers@ringcache.invalid>
Installed-Size: %d
Recommends: ca-certificates
Section: database
Priority: optional
Homepage: ` + homepage + `
Description: ` + summary + "\n " + description + "\n"

// deb writes the ar archive that deb(5) describes.
func (r *release) deb(b binary) []byte {
	files := r.installed(b, "vendor-completions")
	var sums, conffiles []byte
	kib := 0
	for _, f := range files {
		kib += (len(f.data) + 1023) / 1024
		if f.isConfig() {
			conffiles = fmt.Appendf(conffiles, "/%s\n", f.path)
		} else {
			sums = fmt.Appendf(sums, "%x  %s\n", md5.Sum(f.data), f.path)
		}
	}
	control := []file{text("control", fmt.Appendf(nil, debControl, r.packageVersion(), b.arch, kib)),
		text("conffiles", conffiles), text("md5sums", sums)}
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		control = append(control, program(script, read("deploy/linux/"+script)))
	}
	out := []byte("!<arch>\n")
	for _, f := range []file{
		text("debian-binary", []byte("2.0\n")),
		text("control.tar.gz", gzipped(r.tar("./", control...))),
		text("data.tar.gz", gzipped(r.tar("./", files...))),
	} {
		out = fmt.Appendf(out, "%-16s%-12d0     0     100644  %-10d`\n%s", f.path, r.time.Unix(), len(f.data), f.data)
		if len(out)%2 == 1 {
			out = append(out, '\n')
		}
	}
	return out
}

func (r *release) rpm(b binary) []byte {
	p := must(rpmpack.NewRPM(rpmpack.RPMMetaData{
		Name: "ringcache", Version: r.packageVersion(), Release: "1", Epoch: rpmpack.NoEpoch,
		Arch:    map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[b.arch],
		Summary: summary, Description: description, URL: homepage, Licence: "Apache-2.0",
		BuildTime: r.time, BuildHost: "localhost", Compressor: "gzip:7",
		Requires: rpmpack.Relations{{Name: "/bin/sh"}},
	}))
	for _, f := range withDirs("", r.installed(b, "site-functions")) {
		name, isDir := strings.CutSuffix("/"+f.path, "/")
		entry := rpmpack.RPMFile{Name: name, Body: f.data, Mode: uint(f.mode), Owner: "root", Group: "root", MTime: uint32(r.time.Unix())}
		switch {
		case isDir && !strings.Contains(name+"/", "/ringcache/"):
			continue // belongs to another package
		case isDir:
			entry.Mode |= 0o40000
		case f.isConfig():
			entry.Type = rpmpack.ConfigFile | rpmpack.NoReplaceFile
		}
		p.AddFile(entry)
	}
	p.AddPostin(string(read("deploy/linux/postinst")))
	p.AddPreun(string(read("deploy/linux/prerm")))
	p.AddPostun(string(read("deploy/linux/postrm")))
	var out bytes.Buffer
	check(p.Write(&out))
	return out.Bytes()
}
