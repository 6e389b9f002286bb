// How much memory? The cluster's miss-ratio curve, and what half and twice the memory would do.
import { useData } from './api.js'
import { isUnsharded } from './members.jsx'
import { Card, Empty, Facts, Pending, Silent, Table, usePage } from './parts.jsx'
import { bytes, count, duration, t } from './text.js'

const ratio = r => (r * 100).toFixed(1) + '%'

// MissCurve has memory on a logarithmic axis, on which half and twice are equally far from now.
function MissCurve({ points, title }) {
  const top = Math.max(...points.map(p => p.misses_per_second)) || 1
  const span = Math.log(points.at(-1).factor / points[0].factor)
  const x = p => 30 + (420 * Math.log(p.factor / points[0].factor)) / span, y = p => 140 - (118 * p.misses_per_second) / top
  const named = points.filter(p => Number.isInteger(Math.log2(p.factor)))
  return (
    <svg class="sizing" viewBox="0 0 480 164" role="img" aria-label={title}>
      <path d="M30,140H450" />
      <path class="fit" d={'M' + points.map(p => [x(p), y(p)]).join('L')} />
      {named.map(p => (
        <g class={p.factor == 1 ? 'now' : null}>
          <circle cx={x(p)} cy={y(p)} r="4" />
          <text x={x(p)} y={y(p) - 9}>{count(p.misses_per_second)}</text>
          <text x={x(p)} y="157">{bytes(p.memory)}</text>
        </g>
      ))}
    </svg>
  )
}

function effect(now, then) {
  const change = then.misses_per_second / now.misses_per_second - 1
  const hits = [ratio(then.hit_ratio), count(then.misses_per_second)]
  if (!(Math.abs(change) >= 0.005)) return t('sizing.same', ...hits)
  if (!Number.isFinite(change)) return t('sizing.now', ...hits)
  return t(change > 0 ? 'sizing.more' : 'sizing.less', ...hits, count(Math.abs(change) * 100))
}

function Answer({ of: s }) {
  const unsharded = isUnsharded(usePage().picture.members)
  const title = unsharded ? t('sizing.chartOfPrimary') : t('sizing.chart')
  const at = (points, factor) => points.find(p => p.factor == factor), now = at(s.points, 1)
  if (!now) return <Empty>{t('sizing.noReads')}</Empty>
  if (!now.memory) return <Empty>{t('sizing.noLimit')}</Empty>
  const column = (name, factor) => ({ name: t(name), cell: n => (n.reads ? ratio(at(n.points, factor).hit_ratio) : '–') })
  return (
    <div class="columns even">
      <div><h3>{title}</h3><MissCurve points={s.points} title={title} /></div>
      <div class="stack">
        <Facts of={[
          [t('sizing.half'), <b>{effect(now, at(s.points, 0.5))}</b>],
          [t('sizing.present'), t('sizing.now', ratio(now.hit_ratio), count(now.misses_per_second))],
          [t('sizing.twice'), <b>{effect(now, at(s.points, 2))}</b>],
        ]} />
        {s.nodes.length > 1 && !unsharded && <Table label={t('sizing.title')} rows={s.nodes} columns={[
          { name: t('node'), left: true, cell: n => n.addr }, column('sizing.half', 0.5), column('sizing.present', 1), column('sizing.twice', 2),
        ]} />}
        <p class="note">{t('sizing.basis', duration(Math.max(...s.nodes.map(n => n.covers_ms))), count(s.nodes.reduce((sum, n) => sum + n.sampled_keys, 0)))}</p>
      </div>
    </div>
  )
}

export function Sizing() {
  const { past } = usePage(), { data, error } = useData(!past && 'memory', {}, 10)
  return !past && (
    <Card title={t('sizing.title')} id="sizing">
      {data ? <><Answer of={data} /><Silent addrs={data.silent} /></> : <Pending error={error} />}
    </Card>
  )
}
