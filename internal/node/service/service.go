// Package service owns what a node and its services have in common.
package service

import (
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Caller is the session that a command came from. A service may keep it until the session is closed,
// and then sees its current user and database.
type Caller = server.Client
