// Charts over one span of time, with one cursor and the same markers.
import { useMemo, useState } from 'preact/hooks'
import { useEach } from './api.js'
import { colourOf } from './colours.js'
import { conspicuous } from './members.jsx'
import { Choice, Empty, usePage } from './parts.jsx'
import { go } from './route.js'
import { tickLabel, timeTicks, valueTicks } from './scales.js'
import { clock, inUnit, percent, say, t, term, when } from './text.js'

const maxLines = 10 // nodes in one chart
const markerKinds = { 'member.joined': 'join', 'member.restarted': 'restart', 'member.left': 'leave', 'member.dead': 'death', 'note.added': 'note' }
const glyphs = { death: '✕', restart: '↻', join: '+', leave: '−', note: 'i' } // of several in one place, the first shows

// markersOf picks the events that explain a bend in a curve. A node that went and joins again has restarted.
function markersOf(events) {
  const went = new Set()
  return events.filter(e => markerKinds[e.code]).map(e => {
    const kind = markerKinds[e.code]
    if (kind == 'leave' || kind == 'death') went.add(e.addr)
    return { ...e, kind: kind == 'join' && went.has(e.addr) ? 'restart' : kind }
  })
}

// clustered groups things that are too close in time for a sign each.
function clustered(things, apart) {
  const groups = []
  for (const thing of things) {
    if (thing.at_ms - groups.at(-1)?.[0].at_ms < apart) groups.at(-1).push(thing)
    else groups.push([thing])
  }
  return groups
}

// paths draws each run of known values as a line and as the area below it.
function paths(curve, x, y) {
  let line = '', area = '', run = []
  for (let i = 0; i <= curve.values.length; i++) {
    if (curve.values[i] >= 0) {
      run.push([x(curve.from_ms + (i + 0.5) * curve.step_ms).toFixed(2), y(curve.values[i]).toFixed(1)])
    } else if (run.length) {
      line += `M${run.join('L')}h0`
      area += `M${run[0][0]},100L${run.join('L')}V100Z`
      run = []
    }
  }
  return { line, area }
}

// reading is a curve's value at a time, or shortly before: the latest rows are still on their way.
function reading(curve, ms) {
  const last = Math.floor((ms - curve.from_ms) / curve.step_ms)
  const value = curve.values.slice(Math.max(last - Math.ceil(4000 / curve.step_ms), 0), Math.max(last + 1, 0)).findLast(v => v >= 0)
  return { value, text: !(value >= 0) ? '–' : curve.series == 'hit_ratio' ? percent(value / 100) : inUnit(value, curve.unit) }
}

function Line({ curve, from, to, bottom, top, x, y, filled }) {
  const { line, area } = useMemo(() => paths(curve, x, y), [curve.values, from, to, bottom, top])
  return <g style={{ '--pen': curve.colour }}>{filled && <path class="area" d={area} />}<path class="line" d={line} /></g>
}

function Tooltip({ ms, left, lines, markers }) {
  const rows = lines.map(line => ({ ...line, ...reading(line, ms) })).sort((a, b) => (b.value ?? -1) - (a.value ?? -1))
  return (
    <div class="tip" style={left < 50 ? { left: left + '%' } : { right: 100 - left + '%' }}>
      <time>{when(ms)}</time>
      {rows.map(row => <p><span><i class="swatch" style={{ background: row.colour ?? 'var(--pen)' }} />{row.addr || t('cluster')}</span><b>{row.text}</b></p>)}
      {markers.slice(0, 4).map(m => <p class="said">{say(m.says)}</p>)}
    </div>
  )
}

// Chart draws a curve, or in its place the lines of the nodes.
function Chart({ curve, nodes, lead, from, to, cursor, pointer, marks, markers, named, handlers }) {
  const lines = nodes?.length ? nodes : [curve], whole = lines[0] == curve, banded = whole && curve.high > 0
  const values = lines.flatMap(line => line.values).filter(v => v >= 0)
  const ticks = valueTicks(curve.series, curve.unit, Math.min(100, ...values), Math.max(banded && curve.unit != '%' ? curve.high : 0, ...values))
  const bottom = ticks[0], top = ticks.at(-1), { times, step } = timeTicks(from, to, lead ? 7 : 4)
  const x = ms => ((ms - from) / (to - from)) * 100, y = v => 100 - ((Math.min(v, top) - bottom) / (top - bottom)) * 100
  const rule = (ms, kind) => <path class={kind} d={`M${x(ms)},0V100`} />, place = ms => ({ left: x(ms) + '%' })
  const now = reading(curve, cursor ?? to - 1).text, title = say(curve.title)
  const dot = line => {
    const { value } = reading(line, cursor)
    return value >= 0 && <i class="dot" style={{ ...place(cursor), top: y(value) + '%', '--pen': line.colour }} />
  }
  return (
    <div class={'curve' + (curve.since_ms ? ' unlike' : '') + (lead ? ' first' : '')} data-series={curve.series}>
      <div class="label"><span>{title} {named && whole && <small>{curve.addr}</small>}</span><b>{now}</b></div>
      <div class="scale" aria-hidden="true">{ticks.map(v => <span style={{ top: y(v) + '%' }}>{tickLabel(v, curve.unit)}</span>)}</div>
      <div class="plot" role="img" aria-label={`${title} ${now}`} {...handlers}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none">
          {banded && <rect class="band" width="100" y={y(curve.high)} height={Math.max(y(curve.low) - y(curve.high), 1)} />}
          <path class="grid" d={ticks.map(v => `M0,${y(v)}H100`).join('') + times.map(ms => `M${x(ms)},0V100`).join('')} />
          {marks.map(m => rule(m.at_ms, 'moment'))}
          {markers.map(m => rule(m.at_ms, 'marker ' + m.kind))}
          {lines.map(line => <Line key={line.node} curve={line} filled={whole && !banded && !bottom} {...{ from, to, bottom, top, x, y }} />)}
          {pointer?.began && <rect class="chosen" x={x(Math.min(pointer.began, pointer.ms))} width={Math.abs(x(pointer.ms) - x(pointer.began))} height="100" />}
          {cursor && rule(cursor, 'cursor')}
        </svg>
        {!values.length && <span class="none">{t('noReads')}</span>}
        {cursor >= from && cursor <= to && lines.map(dot)}
        {lead && clustered(marks.filter(m => m.mark), (to - from) / 25).map(([first, ...rest]) => (
          <b class="letter" style={place(first.at_ms)}>{first.mark}{rest.length > 0 && '–' + rest.at(-1).mark}</b>
        ))}
        {curve.mark && curve.since_ms >= from && <span class="mark" style={place(curve.since_ms)}>{curve.mark}</span>}
        {clustered(markers, (to - from) / (lead ? 45 : 22)).map(group => {
          const m = Object.keys(glyphs).map(kind => group.find(m => m.kind == kind)).find(Boolean)
          return <span class={'flag ' + m.kind} style={place(m.at_ms)}>{glyphs[m.kind]}</span>
        })}
        {pointer?.over == curve.series + curve.node && (
          <Tooltip ms={pointer.ms} left={x(pointer.ms)} lines={lines} markers={markers.filter(m => Math.abs(x(m.at_ms) - x(pointer.ms)) < 2.5)} />
        )}
      </div>
      <div class="ticks" aria-hidden="true">{times.map(ms => <span style={place(ms)}>{clock(ms).slice(0, step < 60000 ? 8 : 5)}</span>)}</div>
    </div>
  )
}

// useNodeLines fetches the curves of single nodes, the conspicuous ones first, while they are wanted.
function useNodeLines(span) {
  const { picture } = usePage()
  const members = span ? picture.members.filter(m => m.seen_ms > (span.since ?? picture.at_ms - 900000)) : []
  const chosen = members.length > maxLines ? members.toSorted((a, b) => conspicuous(b) - conspicuous(a)).slice(0, maxLines) : members
  const ids = chosen.map(m => m.id).sort(), answers = useEach('curves', ids.map(node => ({ ...span, node })), span?.since ? 0 : 3).data ?? []
  const lines = answers.flat().map(line => ({ ...line, colour: colourOf(picture, line.addr) }))
  return { lines: span ? lines : [], addrs: [...new Set(chosen.map(m => m.addr))], others: members.length - chosen.length }
}

// Curves begins where the data does, and puts the hit ratio first. A click goes to that time.
// With byNode, the span of the curves, it offers a line for each node; with zoom, a drag calls that.
export function Curves({ curves, marks = [], events, at, named, byNode, zoom }) {
  const { picture } = usePage(), [pointer, setPointer] = useState(), [split, setSplit] = useState(false), [only, setOnly] = useState()
  const nodes = useNodeLines(split && byNode), known = c => c.values.some(v => v >= 0), drawn = curves.filter(known)
  if (!drawn.length) return <Empty>{t('noCurves')}</Empty>
  curves = [...curves.filter(c => c.series == 'hit_ratio'), ...drawn.filter(c => c.series != 'hit_ratio')]
  const to = Math.max(...drawn.map(c => c.from_ms + c.values.length * c.step_ms))
  const from = Math.min(Math.max(to - 60000, drawn[0].from_ms), ...drawn.map(c => c.from_ms + c.values.findIndex(v => v >= 0) * c.step_ms))
  const inside = m => m.at_ms >= from && m.at_ms <= to, markers = markersOf(events ?? picture.events).filter(inside)
  const timeOf = e => {
    const box = e.currentTarget.getBoundingClientRect()
    return Math.round(from + Math.min(Math.max((e.clientX - box.left) / box.width, 0), 1) * (to - from))
  }
  const handlers = over => ({
    onPointerDown: e => zoom && setPointer({ over, ms: timeOf(e), began: timeOf(e) }),
    onPointerMove: e => setPointer({ over, ms: timeOf(e), began: e.buttons ? pointer?.began : null }),
    onPointerLeave: () => setPointer(),
    onClick: e => {
      const ends = [timeOf(e), pointer?.began ?? timeOf(e)].sort((a, b) => a - b)
      setPointer()
      if (ends[1] - ends[0] > (to - from) / 50) zoom(Math.min(ends[0], ends[1] - 10000), ends[1])
      else go('past', { at: Math.round(timeOf(e) / 1000) * 1000 })
    },
  })
  const linesOf = curve => nodes.lines.filter(line => line.series == curve.series && known(line) && (!nodes.addrs.includes(only) || line.addr == only))
  return (
    <div class="curves">
      <div class="legend">
        {byNode && picture.members.length > 1 && <Choice of={[['cluster', t('together')], ['nodes', t('byNode')]]} value={split ? 'nodes' : 'cluster'} set={v => setSplit(v == 'nodes')} />}
        {nodes.addrs.map(addr => (
          <button class="quiet" aria-pressed={only == addr} onClick={() => setOnly(only == addr ? null : addr)}><i class="swatch" style={{ background: colourOf(picture, addr) }} />{addr}</button>
        ))}
        {nodes.others > 0 && <span>{t('moreOwners', nodes.others)}</span>}
        {!split && curves.some(c => c.high > 0) && <span><i class="swatch band" />{t('usual')}</span>}
        {Object.keys(glyphs).filter(kind => markers.some(m => m.kind == kind)).map(kind => <span><i class={'flag ' + kind}>{glyphs[kind]}</i>{term('marker', kind)}</span>)}
      </div>
      {curves.map((curve, i) => (
        <Chart key={curve.series + curve.node} nodes={linesOf(curve)} lead={i == 0} cursor={pointer?.ms ?? at} marks={marks.filter(inside)}
          handlers={handlers(curve.series + curve.node)} {...{ curve, from, to, pointer, markers, named }} />
      ))}
    </div>
  )
}
