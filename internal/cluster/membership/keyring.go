package membership

import (
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const gossipKeyInfo = "ringcache gossip v1"

// ErrEncrypted says that running gossip cannot return to plain text.
var ErrEncrypted = errors.New("gossip is encrypted already, and stays so until this node restarts")

// Keyring holds the secrets of one node's gossip: the first encrypts what is sent, and each
// decrypts what arrives (AES-256 under keys derived by HKDF-SHA256). If the first is empty,
// gossip is plain text in both directions; the caller allows that on loopback only. A Keyring
// is safe for concurrent use.
type Keyring struct {
	mu      sync.Mutex
	keys    *memberlist.Keyring
	running bool          // memberlist has keys
	held    chan struct{} // nil, or closed by the end of Hold
}

// NewKeyring makes a Keyring of the given secrets.
func NewKeyring(secrets ...string) *Keyring {
	k := new(Keyring)
	_ = k.Set(secrets) // fails only while gossip runs
	return k
}

// Set replaces the secrets, also while gossip runs. Its only error is ErrEncrypted.
func (k *Keyring) Set(secrets []string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.running {
		k.keys = new(memberlist.Keyring)
	}
	if len(secrets) == 0 || secrets[0] == "" {
		if len(k.keys.GetKeys()) > 0 {
			return ErrEncrypted
		}
		return nil
	}
	// memberlist removes a key by shifting a slice that its readers share, which is safe for
	// the last one only. So the keys that stay are moved to the front first. None of these
	// calls can fail: the keys have the right length, and the first is never removed.
	var kept [][]byte
	for _, secret := range slices.Backward(secrets) {
		if secret == "" {
			continue
		}
		key, _ := hkdf.Key(sha256.New, []byte(secret), nil, gossipKeyInfo, 32)
		_ = k.keys.AddKey(key)
		_ = k.keys.UseKey(key)
		kept = append(kept, key)
	}
	for _, key := range slices.Backward(k.keys.GetKeys()) {
		if !slices.ContainsFunc(kept, func(other []byte) bool { return bytes.Equal(key, other) }) {
			_ = k.keys.RemoveKey(key)
		}
	}
	return nil
}

// Hold keeps incoming traffic from starting gossip until release is called, so that the seeds
// can still show that the cluster gossips in plain text. Call it before Start.
func (k *Keyring) Hold() (release func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	held := make(chan struct{})
	k.held = held
	return sync.OnceFunc(func() { close(held) })
}

// awaitRelease reports false if ctx ends during a Hold.
func (k *Keyring) awaitRelease(ctx context.Context) bool {
	k.mu.Lock()
	held := k.held
	k.mu.Unlock()

	return held == nil || await.Receive(ctx, held)
}

// run hands the keys to memberlist.
func (k *Keyring) run() *memberlist.Keyring {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running = true
	return k.keys
}
