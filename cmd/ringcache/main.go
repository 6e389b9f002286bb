// Command ringcache starts the nodes and tools of ring-cache. To add eviction policies or placements of
// your own, copy this file and fill in the options: see package cli.
package main

import "github.com/ringcache/ringcache/cmd/cli"

func main() { cli.Main(cli.Options{}) }
