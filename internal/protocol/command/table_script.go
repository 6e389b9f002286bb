package command

// transactionCommands execute several commands of one slot as one step.
var transactionCommands = group(Command{Group: "transactions", Categories: []string{"@transaction"}}, []*Command{
	{ID: Multi, Usage: "MULTI", Flags: NoScript | Loading | Stale | Fast | AllowBusy, Conn: true,
		Summary: "Begins a transaction: the commands that follow wait for EXEC.", Since: "1.2.0"},
	{ID: Exec, Usage: "EXEC", Flags: NoScript | Loading | Stale | SkipSlowLog, Conn: true,
		Summary: "Executes the commands since MULTI as one step, unless a watched key was changed.", Since: "1.2.0",
		Complexity: "Depends on the commands"},
	{ID: Discard, Usage: "DISCARD", Flags: NoScript | Loading | Stale | Fast | AllowBusy, Conn: true,
		Summary: "Drops the commands since MULTI and ends all watches.", Since: "2.0.0",
		Complexity: linear("number of commands")},
	{ID: Watch, Usage: "WATCH key...", Flags: NoScript | Loading | Stale | Fast | AllowBusy,
		Traits: Inspects, KeySpecs: keysFrom(1, 1, "RO"),
		Summary: "Lets EXEC fail if one of the keys is changed until then.", Since: "2.2.0",
		Complexity: "O(1) for every key"},
	{ID: Unwatch, Usage: "UNWATCH", Flags: NoScript | Loading | Stale | Fast | AllowBusy,
		Summary: "Ends all watches of the connection.", Since: "2.2.0"},
})

const evaluating = NoScript | Stale | SkipMonitor | NoMandatoryKeys

// scriptCommands run Lua.
var scriptCommands = group(Command{Group: "scripting", Categories: []string{"@scripting"}}, []*Command{
	{ID: Eval, Usage: "EVAL script numkeys:int [key...] [arg...]", Flags: evaluating,
		Traits: Script, KeySpecs: keysCounted(2, 1, "RW", "access", "update"),
		Summary: "Runs a Lua script.", Since: "2.6.0", Complexity: "Depends on the script"},
	{ID: EvalSHA, Usage: "EVALSHA sha1 numkeys:int [key...] [arg...]", Flags: evaluating,
		Traits: Script, KeySpecs: keysCounted(2, 1, "RW", "access", "update"),
		Summary: "Runs a Lua script that the node knows, by its SHA-1.", Since: "2.6.0",
		Complexity: "Depends on the script"},
	{ID: EvalRO, Usage: "EVAL_RO script numkeys:int [key...] [arg...]", Flags: evaluating | ReadOnly,
		Traits: Script, KeySpecs: keysCounted(2, 1, "RO", "access"),
		Summary: "Runs a Lua script that may not write.", Since: "7.0.0", Complexity: "Depends on the script"},
	{ID: EvalSHARO, Usage: "EVALSHA_RO sha1 numkeys:int [key...] [arg...]", Flags: evaluating | ReadOnly,
		Traits: Script, KeySpecs: keysCounted(2, 1, "RO", "access"),
		Summary: "Runs a Lua script that may not write, by its SHA-1.", Since: "7.0.0",
		Complexity: "Depends on the script"},
	{ID: ScriptCmd, Usage: "SCRIPT", Subs: scriptSubs,
		Summary: "Container of the commands about scripts.", Since: "2.6.0"},
})

var scriptSubs = []*Command{
	{ID: ScriptExists, Usage: "EXISTS sha1...", Flags: NoScript, Tips: []string{toAllShards, replyLogicalAnd},
		Summary: "Tells which scripts the node knows.", Complexity: linear("number of scripts")},
	{ID: ScriptFlush, Usage: "FLUSH async=[ASYNC | SYNC]@6.2.0", Flags: NoScript,
		Tips:    []string{toAllNodes, replyAllSucceeded},
		Summary: "Forgets all scripts.", Complexity: linear("number of scripts")},
	help(ScriptHelp, "5.0.0"),
	{ID: ScriptKill, Usage: "KILL", Flags: NoScript | AllowBusy, Tips: []string{toAllShards, replyOneSucceeded},
		Summary: "Ends the running scripts that have not written."},
	{ID: ScriptLoad, Usage: "LOAD script", Flags: NoScript | Stale, Tips: []string{toAllNodes, replyAllSucceeded},
		Summary: "Compiles a script and keeps it for EVALSHA.", Complexity: linear("length of the script")},
}
