// Nodes: all side by side with the cluster's capacity, or one of them.
import { useState } from 'preact/hooks'
import { useData } from './api.js'
import { PlanFacts } from './change.jsx'
import { ByCommand } from './commands.jsx'
import { bygone, fullness, gone, isUnsharded, Members, Role, State, uptime } from './members.jsx'
import { Totals } from './now.jsx'
import { Act, Card, Empty, Events, Facts, Filter, Key, Meter, Pending, Table, usePage } from './parts.jsx'
import { History } from './past.jsx'
import { href } from './route.js'
import { Classes } from './classes.jsx'
import { Compression } from './compress.jsx'
import { Sizing } from './sizing.jsx'
import { bytes, count, micros, say, t, term, when } from './text.js'

function Capacity() {
  const { picture: { capacity, total, members }, past, session } = usePage()
  const [asked, setAsked] = useState()
  const plan = useData(asked && 'growth', {}, 0)
  return (
    <div class="columns even">
      <Card title={t('capacity')} id="capacity">
        <p class="lead">{say(capacity.text)}</p>
        <Facts of={[
          [t('figure.memory'), <Meter ratio={fullness(total)}>{bytes(total.memory)} / {bytes(total.memory_limit)}</Meter>],
          capacity.bytes_per_day > 0 && [t('growth'), bytes(capacity.bytes_per_day)],
        ]} />
      </Card>
      <Card title={t('oneMore')} id="growth" hidden={session.single} actions={!past && !asked && !isUnsharded(members) && <button onClick={() => setAsked(true)}>{t('showPlan')}</button>}>
        <p class="lead">{say(capacity.one_more)}</p>
        {asked && (plan.data ? <PlanFacts plan={plan.data} /> : <Pending {...plan} />)}
      </Card>
    </div>
  )
}

export const Client = ({ name, addr }) => <>{name && <Key name={name} />} <span class="dim">{addr}</span></>

function Commands({ addr }) {
  const { at } = usePage().route, { data, error } = useData('logs', { node: addr }, 3)
  const columns = [
    { name: t('time'), left: true, cell: e => when(e.at_ms) },
    { name: t('command'), left: true, cell: e => <><b>{e.command}</b> <Key name={e.key} /></> },
    { name: t('client'), left: true, cell: e => <Client name={e.name} addr={e.client} /> },
    { name: t('why'), cell: e => `${term('logged', e.kind)} ${(e.kind == 'slow' ? micros : bytes)(e.value)}` },
  ]
  return (
    <Card title={t('commands')} id="commands">
      {data ? <Table label={t('commands')} columns={columns} rows={data.filter(e => !at || e.at_ms <= at)} empty={t('noCommands')} /> : <Pending error={error} />}
    </Card>
  )
}

function Node({ member: m }) {
  const { picture, route } = usePage(), f = m.figures
  const until = gone(m) && m.seen_ms ? m.seen_ms + 10000 : route.at
  return (
    <>
      <div class="title">
        <h1><a href={href('nodes')}>{t('screen.nodes')}</a> / {m.addr}</h1>
        <State member={m} />
        {!gone(m) && <div class="row"><Act kind="weight" preset={m} /><Act kind="drain" args={[m.addr]} class="danger" /></div>}
      </div>
      {!m.old && <Totals of={f} />}
      <div class="columns">
        <History title={gone(m) ? t('lastMinutes') : t('curves')} node={m.id} until={until} since={until && until - 900000} />
        <Card title={t('node')}>
          <Facts of={[
            ['ID', <Key name={m.id} />],
            m.role && [t('role'), <Role member={m} />],
            m.version && [t('version'), m.version],
            m.policy && [t('customPolicy'), m.policy],
            m.placement && [t('customPlacement'), m.placement],
            m.uptime_s > 0 && [t('uptime'), uptime(m)],
            m.zone && [t('zone'), m.zone],
            [t('weight'), m.weight],
            [t('slots'), count(f.slots)],
            f.machine_memory > 0 && [t('machine'), t('free', bytes(f.machine_free), bytes(f.machine_memory))],
            f.machine_memory > 0 && [t('pressure'), t('pressures', f.memory_pressure, f.cpu_pressure)],
          ]} />
          <h3>{t('latest')}</h3>
          <Events of={picture.events.filter(e => e.addr == m.addr).slice(-8)} />
        </Card>
      </div>
      {!gone(m) && <ByCommand node={m.addr} />}
      {!gone(m) && <Commands addr={m.addr} />}
    </>
  )
}

// Versions has one line for each version that runs. It names the nodes only while they differ.
function Versions({ members }) {
  const running = members.filter(m => !gone(m) && !m.old)
  const versions = [...new Set(running.map(m => m.version))]
  const addrs = version => running.filter(m => m.version === version).map(m => m.addr)
  const few = list => list.slice(0, 8).join(', ') + (list.length > 8 ? ' …' : '')

  return versions.map(v => <p class="note">{v ? `${t('version')} ${v}` : t('earlierVersion')}{versions.length > 1 && `: ${few(addrs(v))}`}</p>)
}

function All() {
  const { picture } = usePage()
  const [filter, setFilter] = useState('')
  const rank = m => (bygone(m) ? 2 : m.health != 'alive' || (m.unlike && picture.members.length > 25) ? 0 : 1)
  const members = picture.members.filter(m => `${m.addr} ${m.zone ?? ''}`.toLowerCase().includes(filter) || m.id.startsWith(filter))
  return (
    <>
      <div class="title"><h1>{t('screen.nodes')}</h1></div>
      <Totals of={picture.total} />
      <Card title={t('sideBySide')} actions={<Filter set={setFilter} />}>
        <Members members={members.sort((a, b) => rank(a) - rank(b))} />
        <Versions members={picture.members} />
        {members.some(m => m.unlike) && <p class="note">▲ {t('unlike')}</p>}
        {picture.omitted && <p class="note">{t('omitted', picture.omitted)}</p>}
      </Card>
      <Capacity />
      <Classes />
      <Sizing />
      <Compression />
      <ByCommand />
    </>
  )
}

export function Nodes() {
  const { picture, route } = usePage()
  if (!route.node) return <All />
  const named = picture.members.filter(m => m.addr == route.node), member = named.find(m => !gone(m)) ?? named[0]
  return member ? <Node key={member.id} member={member} /> : <Empty>{t('noNode')}</Empty>
}
