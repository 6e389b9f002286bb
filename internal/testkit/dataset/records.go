package dataset

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/workload"
)

// minRecords is the least that leaves a dictionary enough to train on.
const minRecords = 90

// RecordSet is real values of one kind. A cache is filled by repeating them, which would flatter a
// dictionary that has seen them. So the first third is set aside for training.
type RecordSet struct {
	Name     string
	Training [][]byte
	Measured [][]byte
}

// ReadRecordSets reads the files *.rec of a directory. Each record in them is a little-endian uint32
// and so many bytes.
func ReadRecordSets(dir string) (sets []RecordSet, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	for _, file := range files {
		name, ok := strings.CutSuffix(file.Name(), ".rec")
		if !ok {
			continue
		}

		path := filepath.Join(dir, file.Name())
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		records, err := splitRecords(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if len(records) < minRecords {
			return nil, fmt.Errorf("%s has %d records; give at least %d", path, len(records), minRecords)
		}

		third := len(records) / 3
		sets = append(sets, RecordSet{Name: name, Training: records[:third], Measured: records[third:]})
	}

	if len(sets) == 0 {
		return nil, fmt.Errorf("%s has no files *.rec", dir)
	}
	return sets, nil
}

func splitRecords(data []byte) (records [][]byte, err error) {
	const header = 4

	for len(data) > 0 {
		if len(data) < header || int64(binary.LittleEndian.Uint32(data)) > int64(len(data)-header) {
			return nil, fmt.Errorf("record %d is cut off; each is a little-endian uint32 and so many bytes", len(records)+1)
		}

		end := header + int(binary.LittleEndian.Uint32(data))
		records = append(records, data[header:end:end])
		data = data[end:]
	}
	return records, nil
}

// PickRecord returns the record for a key's number. Neighbouring numbers get unrelated records.
func PickRecord(records [][]byte, number int) []byte {
	return records[workload.Mix(uint64(number))%uint64(len(records))]
}
