package rdb

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"
)

func TestChecksumAgreesWithTheStandardLibrary(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	table := crc64.MakeTable(jones)
	all := make([]byte, 1100)

	for from := range all {
		_, _ = random.Read(all)
		sum := random.Uint64()
		data := all[from:]

		want := ^crc64.Update(^sum, table, data)
		if Checksum(sum, data) != want || checksumByTables(sum, data) != want {
			t.Fatalf("wrong for %d bytes", len(data))
		}
	}
}
