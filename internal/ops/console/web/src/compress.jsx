// Compression: what each rule saves, and what another would gain in a full cluster.
import { useData } from './api.js'
import { Command } from './command.jsx'
import { Card, Facts, Key, Silent, usePage } from './parts.jsx'
import { bytes, percent, rich, t } from './text.js'

const saving = rule => [<Key name={rule.keys} />, rule.entries ? `${bytes(rule.original_bytes)} → ${bytes(rule.stored_bytes)}` : '–']

// Compression is left out where there is neither a rule nor advice, or the user may not ask.
// The command tells the cost of a rule, and how to set it.
export function Compression() {
  const { session, past } = usePage()
  const { data } = useData(!past && 'compression', {}, 10)
  if (past || !data || data.rules.length + data.advice.length === 0) {
    return null
  }

  return (
    <Card title={t('compress.title')} id="compression">
      {data.saved_bytes > 0 && <p>{t('compress.saves', bytes(data.saved_bytes))}</p>}
      <Facts of={data.rules.map(saving)} />
      {data.advice.map(a => <p>{rich('compress.advice', <Key name={a.keys} />, percent(a.share), a.gain.toFixed(1))}</p>)}
      <Command text={'ringcache compress ' + session.connection} />
      <Silent addrs={data.silent} />
    </Card>
  )
}
