// The table of members, for Now and Nodes.
import { Meter, NodeLink, Table, Tag } from './parts.jsx'
import { href } from './route.js'
import { bandwidth, count, duration, micros, percent, t, term, when } from './text.js'

export const gone = m => !m.state
// bygone is a member that is gone, and that nobody has to do anything about.
export const bygone = m => m.health == 'left' || m.dismissed
export const conspicuous = m => m.health != 'alive' || m.state != 'active' || m.old || m.unlike?.length > 0
export const fullness = f => f.memory / f.memory_limit || 0

export function State({ member: m }) {
  const level = { alive: m.state == 'active' ? 'ok' : 'info', left: '', out: 'critical' }[m.health] ?? 'warning'
  return (
    <>
      <Tag level={level}>{term('state', m.health == 'alive' ? m.state : m.health)}</Tag>
      {m.old && m.seen_ms > 0 && <small> {t('seen', when(m.seen_ms))}</small>}
    </>
  )
}

// isUnsharded goes by the roles, which only the members of such a cluster have.
export const isUnsharded = members => members.some(m => m.role)

export function Role({ member: m }) {
  const word = { filling: 'filling', none: 'spare' }[m.replica] ?? m.role
  if (!word) return '–'

  return word == 'primary' ? <b>{term('role', word)}</b> : term('role', word)
}

export const roleColumn = () => ({ name: t('role'), left: true, cell: m => <Role member={m} /> })

const figures = [
  { id: 'commands', show: count },
  { id: 'hit_ratio', show: percent, of: f => (f.hits + f.misses ? f.hit_ratio : -1) },
  { id: 'p99_us', show: micros, of: f => f.p99_us || -1 },
  { id: 'memory', show: percent, of: fullness },
  { id: 'evicted', show: count },
  { id: 'keys', show: count, extra: true },
  { id: 'bytes_in', show: bandwidth, extra: true },
  { id: 'bytes_out', show: bandwidth },
  { id: 'cpu_percent', show: n => n + '%', extra: true },
  { id: 'rtt_us', show: micros, of: f => f.rtt_us || -1 },
]

const valueOf = (m, figure) => (gone(m) || !m.seen_ms ? -1 : (figure.of?.(m.figures) ?? m.figures[figure.id]))

function cell(m, figure) {
  const value = valueOf(m, figure)
  if (value < 0) return '–'
  const text = figure.id == 'memory' ? <Meter ratio={value} /> : figure.show(value)
  return m.unlike?.includes(figure.id) ? <b class="odd" title={t('unlike')}>{figure.id == 'hit_ratio' ? '▼' : '▲'} {text}</b> : text
}

function range(members, figure) {
  const values = members.map(m => valueOf(m, figure)).filter(v => v >= 0)
  if (!values.length) return '–'
  const low = figure.show(Math.min(...values)), high = figure.show(Math.max(...values))
  return low == high ? low : low.replace(high.match(/[^\d]*$/)[0], '') + '–' + high
}

export const uptime = m => (m.uptime_s ? duration(1000 * m.uptime_s) : '–')

// copied is the share of a member's keys that have a replica; -1 where that is not measured.
function copied(m) {
  const c = m.figures.copies
  return !gone(m) && c?.measured_keys > 0 ? Math.min(c.copied_keys / c.measured_keys, 1) : -1
}

// details are the columns of the full table that are not compared between members.
const details = () => [
  { name: t('replicated'), by: copied, cell: m => (copied(m) < 0 ? '–' : percent(copied(m))) },
  { name: t('uptime'), by: m => m.uptime_s ?? -1, cell: uptime },
  { name: t('version'), cell: m => <span class="version" title={m.version}>{m.version || '–'}</span> },
]

// Members puts those that are alike in one row. Without them it is the full, sortable table.
export function Members({ members, alike }) {
  const shown = figures.filter(f => !alike || !f.extra || members.some(m => m.unlike?.includes(f.id)))
  const columns = [
    { name: t('node'), left: true, cell: m => <NodeLink addr={m.addr} /> },
    { name: t('state'), left: true, cell: m => <State member={m} /> },
    ...(isUnsharded(members) ? [roleColumn()] : []),
    ...shown.map(f => ({ name: term('figure', f.id), cell: m => cell(m, f), by: !alike && (m => valueOf(m, f)) })),
    ...(alike ? [] : details()),
  ]
  return (
    <Table label={t('screen.nodes')} columns={columns} rows={members} id={m => m.id} rowClass={m => (m.old ? 'old' : null)} empty={t('nothing')}>
      {alike?.length > 0 && (
        <tr tabindex="-1" data-row>
          <td class="left"><a href={href('nodes')}>{t('alike', alike.length)}</a></td>
          <td class="left"><Tag level="ok">{t('state.active')}</Tag></td>
          {shown.map(f => <td data-label={term('figure', f.id)}>{range(alike, f)}</td>)}
        </tr>
      )}
    </Table>
  )
}
