package clustertest

import (
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// withoutReplicas is for a test in which entries must travel, or be lost, where a replica would stand in for them.
func withoutReplicas(o *node.Options) { o.Replicas = setting.NoReplicas }

func fading(o *node.Options) { o.AfterCrash = setting.AfterCrashFade }
