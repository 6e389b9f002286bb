// Now: what is wrong, since when, what came first and what to do.
import { useData } from './api.js'
import { Curves } from './charts.jsx'
import { SaveIncident } from './incident.jsx'
import { Links } from './links.jsx'
import { bygone, conspicuous, fullness, isUnsharded, Members } from './members.jsx'
import { Command, connected } from './command.jsx'
import { Card, Copy, Events, Facts, Headline, Key, Sign, Since, usePage } from './parts.jsx'
import { href } from './route.js'
import { SlotMap, troubled } from './slotmap.jsx'
import { bytes, count, duration, fullTime, micros, percent, say, t, term, when, zone } from './text.js'

// screenOf is where a finding can be looked into.
export const screenOf = ({ rule, addr, cause }) =>
  ({ hot: 'hot', protect: 'database', outage: 'database', 'protect-grace': 'database', 'slow-loads': 'database', status: 'nodes', quota: 'nodes', overloaded: cause ? 'hot' : 'nodes', large_values: 'large', refusals: 'large', changing: 'slots', capacity: 'nodes', uncopied: 'nodes', twin_unheard: 'now' })[rule] ?? (addr ? 'nodes' : 'past')

// isCalm tells whether history has nothing to explain. The status and the database's troubles have no timeline.
const isCalm = ({ sentence: s }) => s.level == 'ok' || ['status', 'quota', 'protect', 'outage', 'protect-grace', 'slow-loads'].includes(s.rule)

const linkOf = f => href(screenOf(f), { node: screenOf(f) == 'nodes' && f.addr ? f.addr : null })

function asText({ cluster, at_ms, sentence: s, timeline, order }, access) {
  return [
    `[${cluster} ${fullTime(at_ms)} ${zone()}] ${say(s.title)}`,
    s.since_ms && `${t('from')} ${fullTime(s.since_ms)}`,
    ...s.details.map(say),
    ...timeline.map(m => `${m.mark} ${when(m.at_ms)} ${say(m.text)}`),
    say(order),
    ...s.steps.map((step, i) => `${i + 1}. ${say(step.text)} ${connected(step.command, access)}`),
  ].filter(Boolean).join('\n')
}

export function Sentence() {
  const { picture, route, session } = usePage(), s = picture.sentence
  const steps = s.steps.length > 0 && (
    <>
      <h2>{t('todo')}</h2>
      <ol class="steps">{s.steps.map(step => <li>{say(step.text)}{step.command && <Command connect text={step.command} />}</li>)}</ol>
    </>
  )
  return (
    <Headline level={s.level} title={say(s.title)} aside={steps}>
      <p><Since ms={s.since_ms} />{say(s.details[0])}</p>
      <p>{s.details.slice(1).map(say).join(' ')}</p>
      {s.level != 'ok' && (
        <div class="row">
          {screenOf(s) != route.screen && <a class="button primary" href={linkOf(s)}>{t('open', (screenOf(s) == 'nodes' && s.addr) || term('screen', screenOf(s)))}</a>}
          <Copy text={() => asText(picture, session.access)}>{t('copyAll')}</Copy>
        </div>
      )}
    </Headline>
  )
}

// Copied is a measured share, and nothing where there is no measurement.
const Copied = ({ part, of, words }) => of > 0 && <small class="copied">{words(percent(Math.min(part / of, 1)))}</small>

/**
 * Refill is the progress of a refill of replicas, and nothing while there is none.
 * @param {{of?: {refill_keys?: number, refill_left_keys?: number, refill_rate?: number}}} props
 */
function Refill({ of: c }) {
  if (!(c?.refill_left_keys > 0)) return null

  const done = percent(1 - c.refill_left_keys / c.refill_keys)
  const seconds = Math.ceil(c.refill_left_keys / c.refill_rate)

  return <small class="copied">{c.refill_rate > 0 ? t('refillLeft', done, duration(1000 * seconds)) : t('refill', done)}</small>
}

export const Totals = ({ of: f }) => (
  <Facts kind="totals" of={[
    [t('figure.hit_ratio'), <>
      {f.hits + f.misses ? percent(f.hit_ratio) : '–'}
      <Copied part={f.copies?.copied_reads} of={f.copies?.measured_reads} words={share => t('copiedHits', share)} />
    </>],
    [t('figure.commands'), count(f.commands)],
    [t('figure.p99_us'), f.p99_us ? micros(f.p99_us) : '–'],
    [t('figure.memory'), <>{percent(fullness(f))} <small>{t('of', bytes(f.memory_limit))}</small></>],
    [t('figure.keys'), <>
      {count(f.keys)}
      <Copied part={f.copies?.copied_keys} of={f.copies?.measured_keys} words={share => t('copiedKeys', share)} />
      <Refill of={f.copies} />
    </>],
    [t('clients'), count(f.clients)],
  ]} />
)

function Timeline({ picture: p }) {
  const last = p.last_change, calm = isCalm(p), incident = p.timeline.length > 0
  // What merely came earlier is not stressed, or it would read as the cause.
  const onset = !calm && p.timeline.find(m => m.at_ms + m.within_ms >= p.sentence.since_ms && (!p.sentence.node || m.node == p.sentence.node))
  return (
    <Card id="timeline" title={!incident ? t('latest') : calm ? t('lately') : t('first')}>
      {incident ? (
        <>
          <ol class="timeline">
            {p.timeline.map(m => (
              <li class={m == onset ? 'onset' : null}><span class="mark">{m.mark}</span><time>{when(m.at_ms)}</time><span>{say(m.text)}{m.same_time && <small> {t('sameTime')}</small>}</span></li>
            ))}
          </ol>
          {calm ? <><h3>{t('latest')}</h3><Events of={p.events.slice(-4)} /></> : <p class="note"><b>{say(p.order)}</b> {t('clocks', count(Math.max(p.clock_ms, 1)))}</p>}
        </>
      ) : <Events of={p.events.slice(-6)} />}
      <p class="note">{last ? t('lastChange', when(last.at_ms), say(last.says)) : t('noChange')}</p>
      <div class="row"><a class="button" href={href('past')}>{t('allEvents')}</a><SaveIncident /></div>
    </Card>
  )
}

const maxRows = 12

export function Now() {
  const { picture: p, also, route } = usePage()
  const members = p.members.filter(m => !bygone(m)), odd = members.filter(conspicuous), alike = members.filter(m => !conspicuous(m))
  const out = odd.filter(m => m.health == 'out'), few = alike.length < 2 || members.length <= 5 || isUnsharded(members)
  const by = troubled(p) ? 'state' : 'owner', map = useData('map', { by, at: route.at }, route.at ? 0 : by == 'state' ? 2 : 10).data
  const linksFirst = p.links.some(l => l.state != 'up') && !p.sentence.addr
  const summary = [out.length && t('nOut', out.length), odd.length > out.length && t('nUnlike', odd.length - out.length), alike.length && t('nAlike', alike.length + (p.omitted ?? 0))]
  const rows = [...new Set([...out, ...odd])].slice(0, maxRows)
  return (
    <>
      <Sentence />
      {linksFirst && <Links />}
      <Totals of={p.total} />
      <div class={isCalm(p) ? 'columns calm' : 'columns first-aside'}>
        <Card title={p.curves.some(c => c.since_ms) ? t('curvesUnlike') : t('curves')}>
          <Curves curves={p.curves} marks={p.timeline} byNode={route.at ? { since: route.at - 900000, until: route.at } : {}} named />
          <p class="note">{say(p.database)}</p>
        </Card>
        <div class="aside">
          <Timeline picture={p} />
          {map && <Card title={t('map')}><SlotMap key={by} map={map} by={by} width={256} /></Card>}
        </div>
      </div>
      <div class="columns">
        <Card title={t('nodesAre', summary.filter(Boolean).join(' · '))}>
          <Members members={few ? rows.concat(alike) : rows} alike={few ? [] : alike} />
        </Card>
        <Card title={t('also')}>
          <ul class="also">
            {also.map(f => <li><Sign level={f.level} /><a href={linkOf(f)}>{say(f.title)}{f.key && <><br /><Key name={f.key} /></>}</a></li>)}
            {!also.length && <li class="dim">{t('nothingElse')}</li>}
          </ul>
        </Card>
      </div>
      {!linksFirst && <Links />}
    </>
  )
}
