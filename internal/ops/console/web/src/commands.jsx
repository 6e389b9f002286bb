// Figures by command, of the cluster or of one node.
import { useRef } from 'preact/hooks'
import { useData } from './api.js'
import { Card, Meter, Pending, Silent, Table, usePage } from './parts.jsx'
import { count, micros, t } from './text.js'

// withRates adds the calls a second between two answers. A rate is negative where the two cannot be
// compared: other nodes were counted, or a node has begun to count anew.
function withRates(now, before) {
  const comparable = before?.view == now.view && String(before.silent) == String(now.silent)
  const earlier = new Map(before?.commands.map(c => [c.name, c.calls]))
  const rate = c => (1000 * (c.calls - (earlier.get(c.name) ?? 0))) / (now.at_ms - before.at_ms)

  return now.commands.map(c => ({ ...c, rate: comparable ? rate(c) : -1 }))
}

function Figures({ data }) {
  const answers = useRef([])
  if (answers.current[0]?.at_ms != data.at_ms) {
    answers.current = [data, answers.current[0]]
  }

  const rows = withRates(...answers.current)
  const allTime = Math.max(rows.reduce((sum, c) => sum + c.total_us, 0), 1)
  const column = (name, by, show) => ({ name, by, cell: c => (by(c) < 0 ? '–' : show(by(c))) })
  const time = us => (us < 1 ? '< 1 µs' : micros(us))
  const columns = [
    { name: t('command'), left: true, cell: c => <b>{c.name.toUpperCase().replace('|', ' ')}</b> },
    column(t('callRate'), c => c.rate, count),
    column(t('calls'), c => c.calls, count),
    column(t('timeShare'), c => c.total_us / allTime, ratio => <Meter ratio={ratio} />),
    column(t('meanTime'), c => (c.calls ? c.total_us / c.calls : -1), time),
    column(t('figure.p99_us'), c => (c.calls ? c.p99_us : -1), time),
    column(t('failedCalls'), c => c.failed, count),
    column(t('rejectedCalls'), c => c.rejected, count),
  ]

  return <Table label={t('byCommand')} columns={columns} rows={rows} id={c => c.name} empty={t('nothing')} />
}

export function ByCommand({ node }) {
  const { past } = usePage()
  const { data, error } = useData(!past && 'commands', { node }, 3)

  return !past && (
    <Card id="by-command" title={t('byCommand')}>
      {data && !error ? <Figures data={data} /> : <Pending error={error} />}
      <Silent addrs={data?.silent} />
      <p class="note">{t('commandsCounted')} {!node && t('worstP99')}</p>
    </Card>
  )
}
