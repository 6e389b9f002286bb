// Slots and moves: who has how many, what is on its way, and what earlier changes cost.
import { useState } from 'preact/hooks'
import { useData } from './api.js'
import { colourOf } from './colours.js'
import { gone, isUnsharded, roleColumn } from './members.jsx'
import { Act, Card, Choice, Facts, Meter, NodeLink, Pending, Table, Tag, usePage } from './parts.jsx'
import { href } from './route.js'
import { SlotMap, troubled } from './slotmap.jsx'
import { bandwidth, bytes, count, duration, micros, say, t, term, when } from './text.js'

// What a node reports while warm-rate and warm-bytes are auto.
export const noKeysLimit = 1e7
export const noBytesLimit = 2 ** 40

/**
 * Describes the limits of transfers. NaN stands for auto too.
 * @param {number} keyRate
 * @param {number} byteRate
 * @returns {string}
 */
export function paceText(keyRate, byteRate) {
  if (keyRate < noKeysLimit) {
    return byteRate < noBytesLimit ? t('limits', count(keyRate), bandwidth(byteRate)) : t('limitsKeys', count(keyRate))
  }

  return byteRate < noBytesLimit ? t('limitsBytes', bandwidth(byteRate)) : t('limitsNone')
}

export function Running() {
  const { picture } = usePage()
  const ends = c => (c.paused ? t('paused') : c.waits_for ? t('waitsFor', c.waits_for) : c.eta_ms < 0 ? '–' : when(picture.at_ms + c.eta_ms))
  const taken = new Set(picture.changes.map(c => c.kind == 'gain' && c.peer + c.node)) // both sides report a transfer
  return <Table label={t('running')} rows={picture.changes.filter(c => c.kind != 'cede' || !taken.has(c.node + c.peer))} id={c => c.id} empty={t('nothingMoves')} columns={[
    { name: t('node'), left: true, cell: c => c.addr },
    { name: t('change'), left: true, cell: c => `${term('move', c.kind)} ${c.peer_addr}` },
    { name: t('progress'), cell: c => <Meter ratio={c.percent / 100} /> },
    { name: t('keysRate'), cell: c => (c.rate ? count(c.rate) : '–') },
    { name: t('ends'), cell: ends },
  ]} />
}

function Shares() {
  const { picture, session, past } = usePage(), members = picture.members.filter(m => !gone(m))
  const most = Math.max(...members.map(m => m.figures.slots))
  return (
    <Card title={t('shares')} id="shares">
      <Table label={t('shares')} rows={members} id={m => m.id} rowClass={m => (m.old ? 'old' : null)} columns={[
        { name: t('node'), left: true, cell: m => <><i class="swatch" style={{ background: colourOf(picture, m.addr) }} /><NodeLink addr={m.addr} /></> },
        isUnsharded(members) && roleColumn(),
        { name: t('slots'), left: true, by: m => m.figures.slots, cell: m => <Meter ratio={m.figures.slots / most}>{count(m.figures.slots)}</Meter> },
        { name: t('weight'), cell: m => m.weight },
        { name: t('figure.keys'), by: m => m.figures.keys, cell: m => count(m.figures.keys) },
        (session.may.weight || session.may.drain) && !past && { name: t('actions'), cell: m => <><Act kind="weight" preset={m} /> <Act kind="drain" args={[m.addr]} /></> },
      ]} />
    </Card>
  )
}

function MapCard() {
  const { route, picture } = usePage(), [chosen, setBy] = useState()
  const by = chosen ?? (troubled(picture) ? 'state' : 'owner'), byFigure = by != 'state' && by != 'owner'
  const { data, error } = useData('map', { by, at: route.at }, route.at ? 0 : byFigure ? 5 : 2)
  return (
    <Card id="map" title={t('map')} actions={<Choice of={['owner', 'state', 'keys', 'bytes', 'time'].map(v => [v, term('by', v)])} value={by} set={setBy} />}>
      {data ? <SlotMap key={by} map={data} by={by} /> : <Pending error={error} />}
      {data && byFigure && <Table label={t('most')} rows={data.top} empty={by == 'time' ? t('noSlotTime') : t('nothing')} columns={[
        { name: t('slot'), left: true, cell: f => <a href={href('slots', { slot: f.slot, at: null })}>{t('slotN', f.slot)}</a> },
        { name: t('node'), left: true, cell: f => f.addr },
        { name: term('by', by), cell: f => ({ keys: count, bytes, time: micros })[by](f.value) },
      ]} />}
      {data?.taken_ms > 0 && <p class="note">{t('recorded', when(data.taken_ms))}</p>}
    </Card>
  )
}

function Slot({ slot }) {
  const { data, error } = useData('slot', { slot }, 5), s = data?.[0]
  const mayPin = !isUnsharded(usePage().picture.members)
  return (
    <Card id="slot" title={t('slotN', parseInt(slot))} actions={s?.pinned ? <Act kind="unpin" args={[slot]} /> : mayPin && <Act kind="pin" preset={{ slots: slot }} />}>
      {s ? <Facts of={[
        [t('node'), <NodeLink addr={s.addr} />],
        [t('state'), term('cell', !s.served ? 'waiting' : s.pinned ? 'pinned' : 'served')],
        [t('figure.keys'), `${count(s.keys)} (${bytes(s.bytes)})`],
      ]} /> : <Pending error={error} />}
    </Card>
  )
}

function Pins({ pins }) {
  const { session, past } = usePage()
  const slots = run => (run.first == run.last ? `${run.first}` : `${run.first}-${run.last}`)
  return (
    <Card id="pins" title={t('pins')} actions={<Act kind="pin" preset={{}} />}>
      <Table label={t('pins')} rows={pins} id={slots} empty={t('noPins')} columns={[
        { name: t('slots'), left: true, cell: slots },
        { name: t('node'), left: true, cell: run => <><NodeLink addr={run.addr} /> {run.group && <Tag>{run.group}</Tag>}</> },
        session.may.unpin && !past && { name: t('actions'), cell: run => <Act kind="unpin" args={[slots(run)]} /> },
      ]} />
    </Card>
  )
}

const Reports = ({ reports }) => (
  <Card id="reports" title={t('reports')}>
    <Table label={t('reports')} rows={reports} empty={t('noReports')} columns={[
      { name: t('time'), left: true, cell: r => when(r.began_ms) },
      { name: t('change'), left: true, cell: r => <span title={say(r.text)}>{term('move', r.unpin ? 'unpin' : r.kind)} {r.addr && <NodeLink addr={r.addr} />}</span> },
      { name: t('user'), left: true, cell: r => r.user || '–' },
      { name: t('takes'), cell: r => (r.ended_ms ? duration(r.ended_ms - r.began_ms) : <Tag level="info">{t('running')}</Tag>) },
      { name: t('slots'), cell: r => count(r.slots) },
      { name: t('moved'), cell: r => count(r.keys) + (r.bytes ? ` (${bytes(r.bytes)})` : '') }, // keys fetched on demand count no bytes
      { name: t('dropped'), cell: r => (r.dropped ? <b class="odd">▲ {count(r.dropped)}</b> : 0) },
      { name: t('missesPeak'), cell: r => (r.traffic_rose ? <span class="dim">{t('trafficRose')}</span> : `${count(r.misses_before)} → ${count(r.misses_peak)}`) },
    ]} />
    {reports.length > 1 && <p class="note">{t('reportsNote')}</p>}
  </Card>
)

export function Slots() {
  const { picture, route } = usePage(), view = useData('view', { at: route.at }, route.at ? 0 : 2).data
  const steering = view && <><Act kind={view.paused ? 'resume' : 'pause'} args={[]} /><Act kind="rate" preset={view} /></>
  return (
    <>
      <div class="title"><h1>{t('screen.slots')}</h1>{view?.paused && <Tag level="warning">{t('paused')}</Tag>}</div>
      <div class="columns">
        <div class="stack">
          {route.slot && !route.at && <Slot slot={route.slot} />}
          <Card id="running" title={t('running')} actions={steering}>
            <Running />
            {view && <p class="note">{paceText(view.keys_limit, view.bytes_limit)}</p>}
          </Card>
          <Shares />
          {view && !isUnsharded(picture.members) && <Pins pins={view.pins} />}
        </div>
        <MapCard />
      </div>
      <Reports reports={picture.reports} />
    </>
  )
}
