// Database: which prefixes send it duplicate loads, the rule that would help, and what the rules have saved.
import { useData } from './api.js'
import { Command } from './command.jsx'
import { Outage } from './outage.jsx'
import { Act, Card, Facts, Headline, Key, Meter, Pending, Silent, Table, usePage } from './parts.jsx'
import { count, duration, percent, rich, t, term, when } from './text.js'

// Up to so many waits in vain say nothing about a rule: one stall of the application has as many.
const fewWaits = 50

const duplicates = loads => (loads.loads ? loads.duplicates / loads.loads : 0)
const advised = protection => protection.prefixes.find(p => p.advice)
const options = (rule, keys) => rule.slice(keys.length).trim()

// protectForm is the form of a rule, in the shape that change.jsx takes.
export function protectForm({ keys, rule = '' }) {
  const now = Object.fromEntries(options(rule, keys ?? '').split(' ').map(word => word.split('=')))
  const text = (name, placeholder) => ({ name, label: term('protect', name), defaultValue: now[name], placeholder, required: false })
  return [[
    { name: 'keys', label: t('keyOrPrefix'), defaultValue: keys, placeholder: 'page:*' },
    text('collapse', '500ms'),
    text('slow', '5s'),
    { name: 'early', label: t('protect.early'), defaultValue: now.early ?? 'off', options: [['off', t('protect.off')], ['on', t('protect.on')]] },
    text('overtaken', '2s'),
    text('holdoff', '2s'),
    text('jitter', '10%'),
    text('grace', '10m'),
    { name: 'yield', label: t('protect.yield'), defaultValue: now.yield ?? '', required: false, options: [['', t('protect.off')], ['on', t('protect.on')]] },
    { name: 'versions', label: t('protect.versions'), defaultValue: now.versions ?? '', required: false, options: [['', t('protect.off')], ['any', t('protect.on')]] },
  ], f => [ruleOf(f)]]
}

function ruleOf(form) {
  const names = ['collapse', 'slow', 'early', 'overtaken', 'holdoff', 'jitter', 'grace', 'yield', 'versions'].filter(name => form[name].trim())
  const inOutage = ['', 'off'].includes(form.grace.trim()) ? [] : ['when=outage']

  return [form.keys, ...names.map(name => `${name}=${form[name].trim()}`), ...inOutage].join(' ')
}

const Timeout = ({ ms }) => ms > 0 && <p>{t('protect.timeout', ms / 1000)}</p>
const Others = ({ of }) => of?.map(other => <p class="note"><Key name={other.keys} /> {term('protectUse', other.use)}</p>)

export const ProtectTrial = ({ of: { rule, per_minute: l, saved, held_off, silent, timeout_ms, others, unchecked, rereads, graced, ungraced, unlisted } }) => (
  <>
    <h3>{t('protect.trial')}</h3>
    <Facts of={[
      [t('protect.saved'), <b>{t('protect.savedOf', count(saved), count(l.loads))}</b>],
      l.loads > 0 && [t('protect.loadTime'), l.load_ms + ' ms'],
      held_off > 0 && [t('protect.heldOff'), count(held_off)],
      l.unfilled > 0 && [t('protect.unfilled'), t('protect.waitOnce', count(l.unfilled))],
    ]} />
    <Timeout ms={timeout_ms} />
    {rereads && <p>{t('protectWithheld.rereads')}</p>}
    {others?.length > 0 && <h3>{t('protect.covers')}</h3>}
    <Others of={others} />
    {graced?.length > 0 && <h3>{t('protect.graced')}</h3>}
    {graced?.map(g => <p class="note"><Key name={g.keys} /> {g.unsure && t('protect.unsure')}</p>)}
    {ungraced?.length > 0 && <h3>{t('protect.ungraced')}</h3>}
    {ungraced?.map(keys => <p class="note"><Key name={keys} /></p>)}
    {unlisted > 0 && <p>{t('protect.unlisted', unlisted)}</p>}
    {rule.includes(' grace=') && <p><b>{t('protect.noAccess')}</b></p>}
    {unchecked?.length > 0 && <p>{t('protectWithheld.unchecked')}</p>}
    <Silent addrs={silent} />
  </>
)

function Advice({ of: p }) {
  const { session, past, ask } = usePage(), l = p.per_minute
  const rule = `'${p.advice.replaceAll("'", '\\x27')}'`
  const aside = (
    <>
      <h2>{t('protect.advice')}</h2>
      <Command text={'ringcache protect rule set ' + (p.advice[0] == '-' ? `${session.connection} -- ${rule}` : `${rule} ${session.connection}`)} />
      <div class="row">
        <Act kind="protect-set" args={[p.advice]} class="primary">{t('protect.add')}</Act>
        {!session.logged_in && !past && <button onClick={() => ask('login')}>{t('loginToChange')}</button>}
      </div>
    </>
  )
  return (
    <Headline level="warning" aside={aside} title={rich('protect.caused', <Key name={p.keys} />, count(l.loads), percent(duplicates(l)))}>
      {l.raced > 0 && <p>{t('protect.raced', count(l.raced))}</p>}
      <p>{t('protect.caution')}</p>
      <Timeout ms={p.timeout_ms} />
    </Headline>
  )
}

const InGrace = ({ of: { keys, grace } }) => (
  <Headline level="warning" title={rich('protect.inGrace', <Key name={keys} />)}>
    <p>{t('protect.graceSince', when(grace.since_ms), count(grace.served), duration(grace.oldest_ms))}</p>
    {grace.rejected && <p>{t('protect.rejected')}</p>}
  </Headline>
)

function Verdict({ of: { prefixes, rules } }) {
  const harmful = rules.find(r => r.harm)
  if (harmful) return <Headline level="warning" title={rich('protect.harmful', <Key name={harmful.keys} />)}><p>{t('protect.seeFinding')}</p></Headline>

  const slow = prefixes.find(p => p.slowdown?.now_ms)
  if (slow) return <Headline level="warning" title={rich('protect.slowed', <Key name={slow.keys} />)}><p>{t('protect.seeFinding')}</p></Headline>

  const flooded = prefixes.find(p => p.flood?.loaded)
  if (flooded) return <Headline level="warning" title={rich('protect.flood', <Key name={flooded.keys} />)}><p>{t('protect.seeFinding')}</p></Headline>

  const saved = rules.reduce((sum, r) => sum + r.counts.saved, 0)
  const title = saved ? t('protect.spared', count(saved)) : prefixes.length ? t('protect.fine') : t('protect.noLoads')
  return <Headline level="ok" title={title}><p>{t('protect.what')}</p></Headline>
}

function Prefixes({ rows }) {
  const figure = (name, field, show = count) => ({ name, by: p => p.per_minute[field], cell: p => show(p.per_minute[field]) })
  return (
    <Card id="loads" title={t('protect.prefixes')} actions={<Act kind="outage" />}>
      <Table label={t('protect.prefixes')} rows={rows} id={p => p.keys} empty={t('protect.noLoads')} columns={[
        { name: t('key'), left: true, cell: p => <Key name={p.keys} /> },
        figure(t('protect.loads'), 'loads'),
        { name: t('protect.duplicates'), by: p => duplicates(p.per_minute), cell: p => <Meter ratio={duplicates(p.per_minute)} /> },
        figure(t('protect.loadTime'), 'load_ms', ms => ms + ' ms'),
        figure(t('protect.unfilled'), 'unfilled'),
        figure(t('protect.afterDelete'), 'after_delete'),
        { name: t('rule'), left: true, cell: p => <>{p.rule ? <Key name={p.rule} /> : !p.advice && '–'} {p.advice && <Act kind="protect-set" args={[p.advice]}>{t('protect.add')}</Act>}</> },
      ]} />
      {rows.filter(p => p.withheld).map(p => (
        <>
          <p class="note">{rich('protect.withheld', <Key name={p.keys} />)} {term('protectWithheld', p.withheld)}</p>
          <Others of={p.others} />
        </>
      ))}
      <p class="note">{t('protect.sampled')}</p>
    </Card>
  )
}

function Rules({ rules }) {
  const { session, past } = usePage()
  const figure = (name, field) => ({ name, by: r => r.counts[field], cell: r => count(r.counts[field]) })
  const actions = r => <><Act kind="protect-set" preset={r}>{t('edit')}</Act> {r.origin !== 'config' && <Act kind="protect-remove" args={[r.keys]}>{t('remove')}</Act>}</>
  return (
    <Card id="protections" title={t('protect.rules')} actions={<Act kind="protect-set" preset={{ rule: 'collapse=500ms' }}>{t('newRule')}</Act>}>
      <Table label={t('protect.rules')} rows={rules} id={r => r.keys} empty={t('protect.noRules')} columns={[
        { name: t('key'), left: true, cell: r => <Key name={r.keys} /> },
        { name: t('rule'), left: true, cell: r => <span class="wrap">{options(r.rule, r.keys)}</span> },
        { name: t('protect.beforeNow'), cell: r => `${count(r.before.loads)} → ${count(r.now.loads)}` },
        figure(t('protect.saved'), 'saved'),
        figure(t('protect.inVain'), 'in_vain'),
        figure(t('protect.refills'), 'early'),
        figure(t('protect.heldOff'), 'held_off'),
        session.may['protect-set'] && !past && { name: t('actions'), cell: actions },
      ]} />
      {rules.filter(r => r.counts.in_vain > Math.max(r.counts.saved, fewWaits)).map(r => <p class="note">{rich('protect.mostlyInVain', <Key name={r.keys} />)}</p>)}
      {rules.filter(r => r.paused).map(r => <p class="note"><Key name={r.keys} /> {term('protectPaused', r.paused)}</p>)}
      {rules.filter(r => r.unmatched?.for_ms).map(r => <p class="note">{rich('protect.unmatched', <Key name={r.keys} />)}</p>)}
      {rules.filter(r => r.counts.over_limit).map(r => <p class="note">{rich('protect.overLimit', count(r.counts.over_limit), <Key name={r.keys} />)}</p>)}
    </Card>
  )
}

export function Protect() {
  const { past } = usePage(), { data, error } = useData('protection', {}, 2)
  if (!data) return <Pending error={error} />

  const outages = data.outages ?? []
  const inGrace = data.rules.filter(r => r.grace?.since_ms)
  return (
    <>
      {outages.map(outage => <Outage of={outage} />)}
      {inGrace.map(r => <InGrace of={r} />)}
      {advised(data) ? <Advice of={advised(data)} /> : !inGrace.length && !outages.length && <Verdict of={data} />}
      {past && <p class="note">{t('protect.present')}</p>}
      <Silent addrs={data.silent} />
      <Prefixes rows={data.prefixes} />
      <Rules rules={data.rules} />
    </>
  )
}
