package exec

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// collectionHandlers is the part of handlers for hashes, sets, sorted sets and lists.
var collectionHandlers = [command.NumCommands]handler{
	command.HGet:         hget,
	command.HMGet:        hmget,
	command.HGetAll:      everything(engine.TypeHash, withName|withValue|asMap),
	command.HKeys:        everything(engine.TypeHash, withName),
	command.HVals:        everything(engine.TypeHash, withValue),
	command.HExists:      contains(engine.TypeHash),
	command.HLen:         length(engine.TypeHash),
	command.HStrLen:      hstrLen,
	command.HRandField:   random(engine.TypeHash, "WITHVALUES", withValue),
	command.HScan:        scanElements(engine.TypeHash),
	command.HSet:         hset,
	command.HMSet:        hset,
	command.HSetNX:       hsetNX,
	command.HDel:         hdel,
	command.HIncrBy:      hincrBy,
	command.HIncrByFloat: hincrByFloat,
	command.HExpire:      hexpire(relSeconds),
	command.HPExpire:     hexpire(relMillis),
	command.HExpireAt:    hexpire(absSeconds),
	command.HPExpireAt:   hexpire(absMillis),
	command.HPersist:     hpersist,
	command.HTTL:         httl(relSeconds),
	command.HPTTL:        httl(relMillis),
	command.HExpireTime:  httl(absSeconds),
	command.HPExpireTime: httl(absMillis),
	command.HGetEx:       hgetEx,
	command.HSetEx:       hsetEx,
	command.HGetDel:      hgetDel,

	command.SAdd:        sadd,
	command.SRem:        srem,
	command.SCard:       length(engine.TypeSet),
	command.SIsMember:   contains(engine.TypeSet),
	command.SMIsMember:  smisMember,
	command.SMembers:    everything(engine.TypeSet, withName|asSet),
	command.SRandMember: random(engine.TypeSet, "", 0),
	command.SPop:        spop,
	command.SScan:       scanElements(engine.TypeSet),
	command.SMove:       smove,
	command.SUnion:      combineSets(union, answered),
	command.SInter:      combineSets(intersection, answered),
	command.SDiff:       combineSets(difference, answered),
	command.SInterCard:  combineSets(intersection, counted),
	command.SUnionStore: combineSets(union, stored),
	command.SInterStore: combineSets(intersection, stored),
	command.SDiffStore:  combineSets(difference, stored),

	command.ZAdd:             zadd,
	command.ZIncrBy:          zadd,
	command.ZRem:             zrem,
	command.ZCard:            length(engine.TypeSortedSet),
	command.ZScore:           zscore,
	command.ZMScore:          zscore,
	command.ZRank:            zrank,
	command.ZRevRank:         zrank,
	command.ZCount:           zcount(byScore),
	command.ZLexCount:        zcount(byName),
	command.ZRange:           zrange(byOption, false),
	command.ZRangeStore:      zrangeStore,
	command.ZRevRange:        zrange(byRank, true),
	command.ZRangeByScore:    zrange(byScore, false),
	command.ZRevRangeByScore: zrange(byScore, true),
	command.ZRangeByLex:      zrange(byName, false),
	command.ZRevRangeByLex:   zrange(byName, true),
	command.ZRemRangeByRank:  zremRange(byRank),
	command.ZRemRangeByScore: zremRange(byScore),
	command.ZRemRangeByLex:   zremRange(byName),
	command.ZPopMin:          zpop,
	command.ZPopMax:          zpop,
	command.ZMPop:            zmpop,
	command.ZRandMember:      random(engine.TypeSortedSet, "WITHSCORES", withScore),
	command.ZScan:            scanElements(engine.TypeSortedSet),
	command.ZUnion:           combineSorted(union, answered),
	command.ZInter:           combineSorted(intersection, answered),
	command.ZDiff:            combineSorted(difference, answered),
	command.ZInterCard:       combineSorted(intersection, counted),
	command.ZUnionStore:      combineSorted(union, stored),
	command.ZInterStore:      combineSorted(intersection, stored),
	command.ZDiffStore:       combineSorted(difference, stored),

	command.LPush:     push(leftEnd, false),
	command.RPush:     push(rightEnd, false),
	command.LPushX:    push(leftEnd, true),
	command.RPushX:    push(rightEnd, true),
	command.LPop:      popList(leftEnd),
	command.RPop:      popList(rightEnd),
	command.LMPop:     lmpop,
	command.LLen:      length(engine.TypeList),
	command.LIndex:    lindex,
	command.LRange:    lrange,
	command.LPos:      lpos,
	command.LSet:      lset,
	command.LInsert:   linsert,
	command.LRem:      lrem,
	command.LTrim:     ltrim,
	command.LMove:     lmove,
	command.RPopLPush: lmove,
}

func withCollections(all [command.NumCommands]handler) [command.NumCommands]handler {
	for id, h := range collectionHandlers {
		if h != nil {
			all[id] = h
		}
	}
	return all
}

// storesResult reports whether a command writes only its first key, and reads the others.
func storesResult(cmd *command.Command) bool {
	return collectionHandlers[cmd.ID] != nil && len(cmd.KeySpecs) == 2 && cmd.KeySpecs[1].Flags[0] == "RO"
}

// eachCollectionWrite is eachWrite for a command on collections.
func eachCollectionWrite(cmd *command.Command, args [][]byte, length func(key []byte) int, write func(key []byte, size int)) {
	const (
		perArgument = 12      // lengths, and a score or deadline
		newPages    = 8 << 10 // what splits can add to a large one
	)
	key, added := args[1], 0
	for _, arg := range args[2:] {
		added += len(arg) + perArgument
	}
	switch {
	case storesResult(cmd):
		var room [32]int
		for _, k := range cmd.AppendKeys(room[:0], args)[1:] {
			added += length(args[k])
		}
	case len(cmd.KeySpecs) == 2: // it moves an element
		key, added = args[2], added+min(length(args[1]), newPages)
	case slices.Contains(cmd.KeySpecs[0].Flags, "delete"):
		return
	}
	size := length(key)
	if size > collection.MaxPackedBytes {
		size = newPages
	}
	size += added
	if size > newPages/2 {
		size = 2*size + newPages // a sorted set has each member twice
	}
	write(key, size)
}
